// Runs after ../probe.js, and renders issues with their related rows instead. `firstText` is set before.

const lineOf = ({ id, votes, title, person, latest }) =>
  [id, votes, title, person?.name, ...latest.map(({ text }) => text)].join(' ');

window.shown = {};
window.show = (issues) => {
  const lines = issues.map(lineOf);
  document.body.replaceChildren(
    ...lines.map((textContent) => Object.assign(document.createElement('p'), { textContent })),
  );
  const text = lines.join('\n');
  if (text === window.firstText) window.shownMs ??= performance.now();
  if (text !== window.shown.text) window.shown = { text, atMs: Date.now() };
};

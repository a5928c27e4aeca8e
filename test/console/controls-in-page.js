// Finds the controls (buttons, drop-down lists and checkboxes) in a page of the web console, so that controls.ts can
// tell which of them the tests never use. controls.ts injects this script before the page's own scripts run, and gives
// it the callback `noteControl`, which is called when a control appears, and again when the control is used.
(() => {
  const CONTROLS = 'button:not([disabled]), select, input[type=checkbox]';
  const reported = new Set();

  const nameOf = (control) => {
    const label = control.getAttribute('aria-label') ?? control.getAttribute('name');
    const text =
      label ?? (control.localName === 'button' ? control.textContent : control.localName);
    // Controls that do the same in many rows get the same name, so it is enough to use one of them. "Copied" is the
    // state of a copy button after a click.
    const what = text.replace(/^Change .*/, 'Change').replace('Copied', 'Copy');
    const words = what.replaceAll(/[\d,]+|[↑↓]/g, '').replaceAll(/\s+/g, ' ');
    // Every view can show this button when a broker answers late.
    if (words.trim() === 'Try again') return 'any view: Try again';
    return `${control.getRootNode().host?.localName ?? 'page'}: ${words.trim()}`;
  };

  const report = (control, isUsed) => {
    const name = nameOf(control);
    if (reported.has(`${name} ${isUsed}`)) return;
    reported.add(`${name} ${isUsed}`);
    globalThis.noteControl(name, isUsed);
  };

  const search = (root) => {
    for (const element of root.querySelectorAll('*')) {
      if (element.matches(CONTROLS)) report(element, false);
      if (element.shadowRoot !== null) search(element.shadowRoot);
    }
  };
  setInterval(() => search(document), 25);

  const onUse = (event) => {
    const control = event.composedPath().find((each) => each.matches?.(CONTROLS));
    if (control !== undefined) report(control, true);
  };
  // Unlike `change`, these events also reach listeners outside of the shadow tree of their element. They also report
  // controls that were used before the search found them.
  for (const type of ['click', 'input'])
    globalThis.addEventListener(type, onUse, { capture: true });
})();

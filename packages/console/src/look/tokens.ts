/** Defines CSS variables for the colours, sizes and typefaces of the console. All styles use these variables. */
import { css } from 'lit';

export const tokens = css`
  :host {
    color-scheme: light dark;
    --ground: light-dark(#f7f8fa, #0f1217);
    --surface: light-dark(#ffffff, #171b22);
    --raised: light-dark(#ffffff, #1e232c);
    --sunken: light-dark(#f0f2f5, #0b0d11);
    --line: light-dark(#e2e5eb, #2a303b);
    --line-strong: light-dark(#8c94a3, #67707f);
    --text: light-dark(#1a1f29, #e5e9f0);
    --text-quiet: light-dark(#596273, #9aa4b5);
    --accent: light-dark(#3b5bdb, #8ea6ff);
    --accent-strong: light-dark(#3451c6, #4a66d9);
    --accent-soft: light-dark(#e9edfd, #222c4a);
    --on-accent: #ffffff;
    --good: light-dark(#18794e, #5fd39b);
    --good-soft: light-dark(#e3f5ec, #14301f);
    --warn: light-dark(#8a5800, #f0b95a);
    --warn-soft: light-dark(#fdf1da, #37290f);
    --bad: light-dark(#c02b2b, #ff8f8f);
    --bad-strong: light-dark(#b42323, #b53a3a);
    --bad-soft: light-dark(#fdeaea, #3a1a1c);
    --sans: system-ui, -apple-system, 'Segoe UI', Roboto, 'Helvetica Neue', 'Noto Sans', sans-serif;
    --mono:
      ui-monospace, 'SF Mono', 'Cascadia Mono', Menlo, Consolas, 'DejaVu Sans Mono', monospace;
    --small: 12px;
    --normal: 13.5px;
    --large: 20px;
    --gap: 12px;
    --radius: 6px;
    --shadow: 0 8px 30px light-dark(rgb(20 30 60 / 18%), rgb(0 0 0 / 55%));
  }
`;

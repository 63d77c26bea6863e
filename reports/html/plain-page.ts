/**
 * The frame of pages without a script, in the style of a run's report. The theme follows the reader's system, and the
 * page's policy allows only its own style.
 */
import { hashOf, markup, trusted, type Child } from './markup.ts';
import { STYLE } from './style.ts';

interface PlainPage {
  readonly title: string;
  /** Follows the product's name in the top line. */
  readonly about: string;
  readonly banner?: Child;
  readonly main: Child;
  readonly footer?: string;
  /** Rules that are added to the report's style sheet. */
  readonly style?: string;
}

export function plainPage({ title, about, banner, main, footer, style = '' }: PlainPage): string {
  const policy = `default-src 'none'; style-src ${hashOf(STYLE + style)}`;
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<title>${title}</title>
<style>${trusted(STYLE + style)}</style>
</head>
<body>
<header>
  <div class="top"><span><span class="brand">splitbrain</span> · ${about}</span></div>
  ${banner}
</header>
<main>${main}</main>
<footer>${footer}</footer>
</body>
</html>
`.html;
}

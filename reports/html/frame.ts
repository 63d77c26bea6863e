/** The frame of every page: the style sheet, the top line, and a policy that allows only its own style and script. */
import { hashOf, markup, trusted, type Child } from './markup.ts';
import { styleSheet } from './styles/style.ts';

export interface PageParts {
  readonly title: string;
  /** The text after the product's name in the top line. */
  readonly about: string;
  readonly controls?: Child;
  readonly banner?: Child;
  /** Stands between the banner and the main part as a child of the body, so that it can stay in view. */
  readonly navigation?: Child;
  readonly main: Child;
  readonly footer?: string;
  readonly style?: string;
  /** Rules of sections from outside `reports/`. See `styleSheet` for their place. */
  readonly extraRules?: string;
  /** The page's code, and the element with the data that it reads. */
  readonly script?: { readonly code: string; readonly data: Child };
  /** Whether `splitbrain serve` sends the page. It may then talk to that server. */
  readonly served?: boolean;
}

export function framedPage(parts: PageParts): string {
  const { title, about, controls, banner, navigation, main, footer, style = '', script } = parts;
  const sheet = styleSheet(parts.extraRules) + style;
  const scripts = script === undefined ? '' : `script-src ${hashOf(script.code)}; `;
  const server = parts.served === true ? "connect-src 'self'; form-action 'self'; " : '';
  const policy = `default-src 'none'; ${server}${scripts}style-src ${hashOf(sheet)}`;
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<title>${title}</title>
<style>${trusted(sheet)}</style>
</head>
<body>
<header>
  <div class="top"><span><span class="brand">splitbrain</span> · ${about}</span>${controls}</div>
  ${banner}
</header>
${navigation}<main>${main}</main>
<footer>${footer}</footer>
${script === undefined ? '' : markup`${script.data}\n<script>${trusted(script.code)}</script>`}
</body>
</html>
`.html;
}

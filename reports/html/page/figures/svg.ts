/// <reference lib="dom" />
/**
 * Converts a figure, as the browser has laid it out, into an SVG of plain paths and texts, which any viewer can show.
 * It covers only the CSS that figures use: backgrounds, borders, round corners, polygons as clip paths, and
 * pseudo-elements with an absolute position.
 */

const MARGIN = 16;
/** Clockwise, each with the corner at which it begins and its direction. */
const SIDES = [
  { side: 'top', corner: 'top-left', dx: 1, dy: 0 },
  { side: 'right', corner: 'top-right', dx: 0, dy: 1 },
  { side: 'bottom', corner: 'bottom-right', dx: -1, dy: 0 },
  { side: 'left', corner: 'bottom-left', dx: 0, dy: -1 },
] as const;
const DASHES: Readonly<Partial<Record<string, string>>> = { dashed: '5 3', dotted: '1 2' };
/** The part of a line's box that lies above its baseline, in common fonts. */
const ASCENT = 0.8;

type Attributes = Readonly<Record<string, string | number | undefined>>;

export function traceToSvg(figure: Element, title: string, background: string): string {
  const box = figure.getBoundingClientRect();
  const [width, height] = [box.width, box.height].map((length) => Math.ceil(length + 2 * MARGIN));
  const svg = tag(
    'svg',
    { width, height, viewBox: `0 0 ${width} ${height}`, role: 'img' },
    tag('title', {}, title),
    tag('rect', { width, height, fill: background }),
    tag('g', { transform: `translate(${MARGIN - box.x} ${MARGIN - box.y})` }, ...traceElement(figure)),
  );
  // XML does not allow these characters.
  return new XMLSerializer().serializeToString(svg).replaceAll(/[\p{Cs}\uFFFE\uFFFF]/gu, '\uFFFD');
}

/** Numbers in the attributes are cut to two decimals. */
function tag(name: string, attributes: Attributes, ...children: readonly (Element | string)[]): Element {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes))
    if (value !== undefined) made.setAttribute(key, String(value).replaceAll(/(\.\d\d)\d+/g, '$1'));
  made.append(...children);
  return made;
}

function traceElement(element: Element): Element[] {
  const style = getComputedStyle(element);
  if (style.display === 'none') return [];
  const children = [...element.childNodes].flatMap((child) => {
    if (child instanceof Text) return traceText(child, style);
    return child instanceof Element ? traceElement(child) : [];
  });
  return [
    ...traceBox(element.getBoundingClientRect(), style),
    ...tracePseudoElement(element, '::before'),
    ...children,
    ...tracePseudoElement(element, '::after'),
  ];
}

function tracePseudoElement(parent: Element, which: string): Element[] {
  const style = getComputedStyle(parent, which);
  if (style.content === 'none') return [];
  const { x, y } = parent.getBoundingClientRect();
  const [left, top, width, height] = [style.left, style.top, style.width, style.height].map(parseFloat);
  const box = new DOMRect(x + parent.clientLeft + left, y + parent.clientTop + top, width, height);
  const transform = `rotate(${parseFloat(style.rotate) || 0} ${box.x + width / 2} ${box.y + height / 2})`;
  return [tag('g', { transform }, ...traceBox(box, style))];
}

function traceBox(box: DOMRect, style: CSSStyleDeclaration): Element[] {
  const polygon = polygonPath(box, style.clipPath);
  const edges = polygon === undefined ? edgePaths(box, style) : [polygon];
  const fill = paint('fill', style.backgroundColor);
  const borders = edges.flatMap((edge, index) => {
    const border = (part: string): string => style.getPropertyValue(`border-${SIDES[index].side}-${part}`);
    const stroke = paint('stroke', border('color'));
    const width = parseFloat(border('width'));
    if (stroke === undefined || width === 0) return [];
    const line = { ...stroke, 'stroke-width': width, 'stroke-dasharray': DASHES[border('style')] };
    return tag('path', { d: `M${edge}`, fill: 'none', ...line });
  });
  return fill === undefined ? borders : [tag('path', { d: `M${edges.join('L')}`, ...fill }), ...borders];
}

/** The path of each side, from its first corner's curve to the next corner. It lies half a pixel inside the box. */
function edgePaths(box: DOMRect, style: CSSStyleDeclaration): string[] {
  const corners = SIDES.map(({ corner }) => ({
    x: corner.endsWith('left') ? box.left + 0.5 : box.right - 0.5,
    y: corner.startsWith('top') ? box.top + 0.5 : box.bottom - 0.5,
    r: Math.min(parseFloat(style.getPropertyValue(`border-${corner}-radius`)), box.width / 2, box.height / 2),
  }));
  return SIDES.map(({ dx, dy }, index) => {
    const { x, y, r } = corners[index];
    const next = corners[(index + 1) % SIDES.length];
    const curve = r === 0 ? '' : `A${r} ${r} 0 0 1 ${x + dx * r} ${y + dy * r}`;
    return `${x - dy * r} ${y + dx * r}${curve}L${next.x - dx * next.r} ${next.y - dy * next.r}`;
  });
}

/** The path of `polygon(0px 0px, calc(100% - 9px) 0px, …)`. */
function polygonPath({ x, y, width, height }: DOMRect, clipPath: string): string | undefined {
  if (!clipPath.startsWith('polygon')) return undefined;
  // The lengths alternate between x and y. Each is in pixels or percent, and may have pixels subtracted from it.
  const numbers = [...clipPath.matchAll(/([\d.]+)(%|px)(?: - ([\d.]+)px)?/g)].map((match, index) => {
    const [, amount, unit, subtracted = 0] = match;
    const [start, length] = index % 2 === 0 ? [x, width] : [y, height];
    return start + Number(amount) * (unit === '%' ? length / 100 : 1) - Number(subtracted);
  });
  return `${numbers.join(' ')}Z`;
}

/** A computed colour in the form that every viewer knows. Undefined if it is transparent. */
function paint(what: 'fill' | 'stroke', colour: string): Attributes | undefined {
  const numbers = colour.match(/[\d.]+/g)?.map(Number) ?? [];
  const opacity = numbers.at(3);
  // Mixed colours are computed as `color(srgb …)`, whose parts go from 0 to 1.
  const rgb = numbers.slice(0, 3).map((part) => Math.round(colour.startsWith('color(') ? 255 * part : part));
  return opacity === 0 ? undefined : { [what]: `rgb(${rgb.join(',')})`, [`${what}-opacity`]: opacity };
}

/** An element for each line of the text. Its length is fixed, so it also fits its box in a viewer with other fonts. */
function traceText(node: Text, style: CSSStyleDeclaration): Element[] {
  const lines: Range[] = [];
  let lastTop = -Infinity;
  // The browser does not say where it has wrapped the text. A letter that lies lower than the last one begins a line.
  for (const { 0: letter, index } of node.data.matchAll(/\S/gu)) {
    const range = new Range();
    range.setStart(node, index);
    range.setEnd(node, index + letter.length);
    const { top, height } = range.getBoundingClientRect();
    if (top > lastTop + height / 2) lines.push(range);
    else lines.at(-1)?.setEnd(node, range.endOffset);
    lastTop = top;
  }
  const font = {
    'font-family': style.fontFamily,
    'font-size': style.fontSize,
    'font-weight': style.fontWeight,
  };
  return lines.map((line) => {
    const { x, y, width, height } = line.getBoundingClientRect();
    const place = { x, y: y + ASCENT * height, textLength: width, lengthAdjust: 'spacingAndGlyphs' };
    return tag('text', { ...place, ...font, ...paint('fill', style.color) }, line.toString());
  });
}

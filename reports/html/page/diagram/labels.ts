/** Writes the labels of one drawing of the diagram. A label that would cover an earlier one is left out. */
import { colour, MARGIN_LEFT, type ColourName, type Point, type Segment, type Surface } from '../surface.ts';
import { shortened } from '../calls.ts';

const HEIGHT = 13;
const LENGTH_MAX = 32;
/** The places to try along an arrow, as shares of its length. */
const SHARES = [0.5, 0.3, 0.7, 0.15, 0.85];

export class Labels {
  readonly #surface: Surface;
  readonly #taken: (Point & { readonly width: number })[] = [];

  constructor(surface: Surface) {
    this.#surface = surface;
  }

  writeAlong(words: string, name: ColourName, { x1, y1, x2, y2 }: Segment): void {
    const centres = SHARES.map((share) => ({ x: x1 + (x2 - x1) * share, y: y1 + (y2 - y1) * share }));
    this.write(words, name, centres);
  }

  /** Uses the first of the centres that has room. */
  write(words: string, name: ColourName, centres: readonly Point[]): void {
    const { context, plotWidth } = this.#surface;
    const text = shortened(words, LENGTH_MAX);
    const width = context.measureText(text).width + 4;
    const isFree = ({ x, y }: Point): boolean =>
      x - width / 2 >= MARGIN_LEFT &&
      x + width / 2 <= MARGIN_LEFT + plotWidth &&
      this.#taken.every(
        (other) => Math.abs(other.y - y) >= HEIGHT || Math.abs(other.x - x) >= (other.width + width) / 2,
      );
    const centre = centres.find(isFree);
    if (centre === undefined) return;
    this.#taken.push({ ...centre, width });
    const left = centre.x - width / 2 + 2;
    // A rim in the colour of the background keeps the words readable on top of arrows.
    Object.assign(context, { strokeStyle: colour('panel'), lineWidth: 4, lineJoin: 'round' });
    context.strokeText(text, left, centre.y);
    this.#surface.write(name, text, left, centre.y);
  }
}

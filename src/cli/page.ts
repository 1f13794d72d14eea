// SPDX-License-Identifier: Apache-2.0
/**
 * What the commands write for people. Names and messages come from the cluster, so from anybody: whatever a
 * terminal would obey is shown as `\u001b`. That happens here, in the one place that knows colours, so that no
 * command can forget it.
 */
import { styleText } from 'node:util';

/** Colours by meaning. */
const STYLES = {
  good: 'green',
  bad: 'red',
  warn: 'yellow',
  faint: 'gray',
  strong: 'bold',
} as const;

/** A piece of a line; in a colour where the terminal has any. */
export type Span = string | { readonly [K in keyof typeof STYLES]?: string };

/** Controls (C0, C1, DEL), marks that turn the direction of text, and separators that some terminals obey. */
const CONTROLS = /[\p{Cc}\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/gu;

const escaped = (control: string): string =>
  `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Shows a text on one line, without anything that a terminal obeys. */
export const visible = (text: string): string =>
  text.replaceAll(/\s+/g, ' ').replaceAll(CONTROLS, escaped);

/** The same for JSON and YAML, which keep their lines; in JSON the result means the same. */
export const visibleLines = (text: string): string =>
  text.replaceAll(CONTROLS, (control) => (control === '\n' ? control : escaped(control)));

const textOf = (span: Span): string =>
  typeof span === 'string' ? span : Object.values(span).join('');

const onOneLine = (span: Span): Span =>
  typeof span === 'string'
    ? visible(span)
    : Object.fromEntries(Object.entries(span).map(([style, text]) => [style, visible(text)]));

/** Breaks a text between words, but not before `%`; a word that is longer than the line stays whole, so that it can be copied. */
const wrapped = (text: string | readonly string[], width: number): readonly string[] => {
  const lines = [''];
  for (const word of typeof text === 'string' ? text.split(/ (?!%)/) : text) {
    const line = lines.at(-1) as string;
    if (line !== '' && line.length + 1 + word.length > width) lines.push(word);
    else lines[lines.length - 1] = line === '' ? word : `${line} ${word}`;
  }
  return lines;
};

const MIN_WIDTH = 40;

/** Collects lines for a terminal, or for whatever takes its place. */
export class Page {
  readonly #width: number;
  readonly #isColoured: boolean;
  readonly #lines: string[] = [];

  /** @param terminal its columns; `Infinity`: lines are not broken */
  constructor({ width, isColoured }: { readonly width: number; readonly isColoured: boolean }) {
    this.#width = Math.max(MIN_WIDTH, width);
    this.#isColoured = isColoured;
  }

  /** Writes a line as it is. */
  line(...spans: readonly Span[]): void {
    this.#lines.push(
      spans
        .map((span) => this.#painted(span))
        .join('')
        .trimEnd(),
    );
  }

  /** Writes a text of any length, broken between words, beside a head that is as wide as `margin` or less. */
  beside(margin: number, head: readonly Span[], text: Span): void {
    const used = head.reduce(
      (sum, span) => sum + textOf(span).replaceAll(CONTROLS, escaped).length,
      0,
    );
    const lines = wrapped(visible(textOf(text)), Math.max(MIN_WIDTH / 2, this.#width - margin));
    const like = (line: string): Span =>
      typeof text === 'string' ? line : { [Object.keys(text)[0] as 'faint']: line };
    this.line(...head, ' '.repeat(Math.max(0, margin - used)), like(lines[0] as string));
    for (const line of lines.slice(1)) this.line(' '.repeat(margin), like(line));
  }

  /** Writes a shell command. Its lines end with a backslash, so that it can still be pasted. */
  command(margin: number, head: readonly Span[], text: string): void {
    const words = text.match(/(?:-[a-z] )?(?:'[^']*'|\\.|\S)+/g) ?? [];
    const lines = wrapped(words, this.#width - margin - 4);
    const padding = ' '.repeat(Math.max(0, margin - head.map(textOf).join('').length));
    for (const [index, line] of lines.entries()) {
      const start = index === 0 ? [...head, padding] : [' '.repeat(margin + 2)];
      this.line(...start, { good: index < lines.length - 1 ? `${line} \\` : line });
    }
  }

  /** Writes rows in columns, under their names. */
  table(names: readonly string[], rows: readonly (readonly Span[])[]): void {
    const all = [names, ...rows].map((row) => row.map(onOneLine));
    const widths = names.map((_, i) => Math.max(...all.map((row) => textOf(row[i] ?? '').length)));
    for (const row of all) {
      this.line(
        ...row.flatMap((cell, i) => [
          cell,
          ' '.repeat((widths[i] as number) - textOf(cell).length + 3),
        ]),
      );
    }
  }

  /** All lines so far. */
  toString(): string {
    return this.#lines.map((line) => `${line}\n`).join('');
  }

  #painted(span: Span): string {
    // Not `visible`: the spaces of a margin count.
    if (typeof span === 'string') return span.replaceAll(CONTROLS, escaped);
    return Object.entries(span)
      .map(([style, text]) => {
        const shown = text.replaceAll(CONTROLS, escaped);
        const format = STYLES[style as keyof typeof STYLES];
        return this.#isColoured ? styleText(format, shown, { validateStream: false }) : shown;
      })
      .join('');
  }
}

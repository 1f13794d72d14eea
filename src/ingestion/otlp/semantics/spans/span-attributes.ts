// SPDX-License-Identifier: Apache-2.0
import { type Columns, VALUE } from '../../decode/columns.ts';
import { byteAt, isAt } from '../attribute-text.ts';
import { rolesOf, SPAN_ROLE } from './wanted-attributes.ts';

/** The roles are the bits of one word. */
const ROLES = 32;
/** Roles whose value may be a number or a list; the others must be text. */
const ANY_KIND =
  (1 << SPAN_ROLE.httpStatus) |
  (1 << SPAN_ROLE.oldHttpStatus) |
  (1 << SPAN_ROLE.rpcStatus) |
  (1 << SPAN_ROLE.micrometerStatus) |
  (1 << SPAN_ROLE.contentType);
const MAX_TEXT_BYTES = 128;
const DIGIT_ZERO = 48;

/** The attributes of one span by their roles. One object serves for all spans, and makes no text unless asked. */
export class SpanAttributes {
  readonly #rows = new Uint32Array(ROLES);
  #present = 0;
  #roles = rolesOf(null);
  #wanted: Columns['wanted'] = null;
  #columns!: Columns;

  /** Begins a batch. */
  begin(columns: Columns): void {
    this.#columns = columns;
    if (columns.wanted === this.#wanted) return;
    this.#wanted = columns.wanted;
    this.#roles = rolesOf(columns.wanted);
  }

  /** Moves to a span. */
  collect(span: number): void {
    const { attributes, spans } = this.#columns;
    const { key, kind, length } = attributes;
    const first = spans.firstAttribute[span]!;
    const end = first + spans.attributeCount[span]!;
    let present = 0;
    for (let row = first; row < end; row += 1) {
      const role = this.#roles[key[row]!]!;
      if (role === SPAN_ROLE.none) continue;
      if (kind[row] === VALUE.string ? length[row] === 0 : (ANY_KIND & (1 << role)) === 0) continue;
      this.#rows[role] = row;
      present |= 1 << role;
    }
    this.#present = present;
  }

  has(role: number): boolean {
    return (this.#present & (1 << role)) !== 0;
  }

  /** @param roles one bit for each */
  hasAny(roles: number): boolean {
    return (this.#present & roles) !== 0;
  }

  /** The first byte of a text; 0: none. */
  firstByte(role: number): number {
    return this.has(role)
      ? byteAt(this.#columns, this.#columns.attributes.offset[this.#rows[role]!]!)
      : 0;
  }

  /** Row in the table of attributes, of a role that the span has. */
  row(role: number): number {
    return this.#rows[role]!;
  }

  /** 0: none. */
  symbol(role: number): number {
    return this.has(role) ? this.#columns.attributes.symbol[this.#rows[role]!]! : 0;
  }

  /** The same for a role whose texts get no symbols from the decoder. */
  intern(role: number): number {
    if (!this.has(role)) return 0;
    const { offset, length, key } = this.#columns.attributes;
    const row = this.#rows[role]!;
    return this.#columns.symbols.id(offset[row]!, length[row]!, key[row]!);
  }

  /** A number of up to three digits, also one that was sent as text; -1: none. */
  code(role: number): number {
    if (!this.has(role)) return -1;
    const { kind, intLo, intHi, offset, length } = this.#columns.attributes;
    const row = this.#rows[role]!;
    if (kind[row] === VALUE.int) return intHi[row] === 0 && intLo[row]! < 1_000 ? intLo[row]! : -1;
    if (kind[row] !== VALUE.string || length[row]! > 3) return -1;
    let code = 0;
    for (let at = 0; at < length[row]!; at += 1) {
      const digit = byteAt(this.#columns, offset[row]! + at) - DIGIT_ZERO;
      if (digit < 0 || digit > 9) return -1;
      code = 10 * code + digit;
    }
    return code;
  }

  /** The beginning of a text, or of the bytes of a list; empty: none. */
  text(role: number): string {
    if (!this.has(role)) return '';
    const { offset, length, symbol } = this.#columns.attributes;
    const row = this.#rows[role]!;
    if (symbol[row] !== 0) return this.#columns.symbols.text(symbol[row]!);
    return this.#columns.text(offset[row]!, Math.min(MAX_TEXT_BYTES, length[row]!));
  }

  /** Returns whether a text begins with some ASCII characters. */
  startsWith(role: number, prefix: string): boolean {
    if (!this.has(role)) return false;
    const { offset, length } = this.#columns.attributes;
    const row = this.#rows[role]!;
    return length[row]! >= prefix.length && isAt(this.#columns, offset[row]!, prefix);
  }
}

// SPDX-License-Identifier: Apache-2.0

/** A request has more rows of one kind than the receiver takes; it is refused as too large. */
export class RowLimitError extends Error {
  override readonly name = 'RowLimitError';

  constructor(maxRows: number, noun: string) {
    super(`a request must have at most ${maxRows} ${noun}`);
  }
}

/** Bounds the bytes of several tables together: the caps of all of them added up would be too much. */
export class RowMemory {
  readonly #maxBytes: number;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Bytes that the tables hold beyond their initial rows. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Notes that a table grows or shrinks. @throws {@link RowLimitError}; nothing changes then */
  resize(byBytes: number): void {
    if (this.#bytes + byBytes > this.#maxBytes) {
      throw new RowLimitError(this.#maxBytes, 'bytes of rows');
    }
    this.#bytes += byBytes;
  }
}

const INITIAL_ROWS = 256;
/** After so many batches a table that is four times too large for all of them gives memory back. */
const PATIENCE = 32;

type Column = Uint8Array | Uint16Array | Int32Array | Uint32Array | Float64Array;
type ColumnConstructor = new (length: number) => Column;

/**
 * A struct of arrays that grows by doubling up to a cap. A subclass declares typed arrays as fields,
 * each with a whole number of elements per row at {@link Table.initialRows} rows. Cells of rows that
 * do not exist are zero, so a fresh row is all zero; {@link OverwrittenTable} is the exception.
 *
 * A reader of many rows takes the columns into locals after {@link reserve}, and adds rows by setting
 * {@link rows} itself: a method that all tables share is slow in every one of them.
 */
export class Table {
  static readonly initialRows = INITIAL_ROWS;
  rows = 0;
  /** Rows that fit before the next growth. */
  capacity = INITIAL_ROWS;
  /** The largest number of rows; {@link add} throws beyond it. */
  readonly maxRows: number;
  /** What a row is, in the plural, for the message of the error. */
  readonly noun: string;
  readonly #memory: RowMemory | undefined;
  #columns: readonly Column[] = [];
  #batches = 0;
  #peak = 0;

  /** @param memory the bytes that it shares with other tables; without it only the rows are bounded */
  constructor(maxRows: number, noun: string, memory?: RowMemory) {
    this.maxRows = maxRows;
    this.noun = noun;
    this.#memory = memory;
  }

  /** Adds a zero row. @returns its index. @throws {@link RowLimitError} */
  add(): number {
    if (this.rows === this.capacity) this.#grow(this.rows + 1);
    const row = this.rows;
    if (row >= this.maxRows) throw new RowLimitError(this.maxRows, this.noun);
    this.rows = row + 1;
    return row;
  }

  /**
   * Makes room for more rows without adding any. Columns may be other arrays afterwards.
   * @returns for how many there is room: fewer than asked for, or none, near the cap
   */
  reserve(rows: number): number {
    const allowed = Math.min(rows, this.maxRows - this.rows);
    if (this.rows + allowed > this.capacity) this.#grow(this.rows + allowed);
    return allowed;
  }

  /** Adds `rows` zero rows. @returns the index of the first. @throws {@link RowLimitError} */
  claim(rows: number): number {
    const first = this.rows;
    if (rows > this.maxRows - first) throw new RowLimitError(this.maxRows, this.noun);
    if (first + rows > this.capacity) this.#grow(first + rows);
    this.rows = first + rows;
    return first;
  }

  /** Drops the rows from `rows` on. */
  truncate(rows: number): void {
    if (rows === this.rows) return;
    this.clear(rows, this.rows);
    this.rows = rows;
  }

  /** Makes cells of dropped rows zero again. */
  protected clear(from: number, to: number): void {
    for (const column of this.#allColumns()) {
      const stride = column.length / this.capacity;
      column.fill(0, from * stride, to * stride);
    }
  }

  /** Drops all rows, and from time to time memory that the last batches did not need. */
  reset(): void {
    this.#peak = Math.max(this.#peak, this.rows);
    this.#batches += 1;
    this.truncate(0);
    if (this.#batches < PATIENCE) return;
    let needed = INITIAL_ROWS;
    while (needed < 2 * this.#peak) needed *= 2;
    if (needed * 2 < this.capacity) this.#resize(needed);
    this.#batches = 0;
    this.#peak = 0;
  }

  /** Gives the memory of an empty table back. */
  release(): void {
    if (this.rows === 0 && this.capacity > INITIAL_ROWS) this.#resize(INITIAL_ROWS);
  }

  #grow(needed: number): void {
    if (this.rows >= this.maxRows) throw new RowLimitError(this.maxRows, this.noun);
    let capacity = this.capacity * 2;
    while (capacity < needed) capacity *= 2;
    this.#resize(Math.min(capacity, this.maxRows));
  }

  #allColumns(): readonly Column[] {
    if (this.#columns.length === 0) {
      this.#columns = Object.values(this).filter((field): field is Column =>
        ArrayBuffer.isView(field),
      );
    }
    return this.#columns;
  }

  #resize(capacity: number): void {
    const fields = this as unknown as Record<string, Column>;
    const rowBytes = this.#allColumns().reduce((sum, { byteLength }) => sum + byteLength, 0);
    this.#memory?.resize((rowBytes / this.capacity) * (capacity - this.capacity));
    for (const [name, column] of Object.entries(fields)) {
      if (!ArrayBuffer.isView(column)) continue;
      const stride = column.length / this.capacity;
      const next = new (column.constructor as ColumnConstructor)(capacity * stride);
      next.set(column.subarray(0, this.rows * stride));
      fields[name] = next;
    }
    this.capacity = capacity;
    this.#columns = [];
  }
}

/**
 * A table whose cells are not made zero when rows are dropped, because that costs as much as writing
 * them: whoever adds a row writes every cell that will be read.
 */
export class OverwrittenTable extends Table {
  protected override clear(): void {
    // Nothing.
  }
}

/** Makes a column of bytes for a new {@link Table}. */
export const uint8 = (perRow = 1): Uint8Array => new Uint8Array(INITIAL_ROWS * perRow);
/** Makes a column of unsigned 16-bit numbers for a new {@link Table}. */
export const uint16 = (perRow = 1): Uint16Array => new Uint16Array(INITIAL_ROWS * perRow);
/** Makes a column of signed 32-bit numbers for a new {@link Table}. */
export const int32 = (perRow = 1): Int32Array => new Int32Array(INITIAL_ROWS * perRow);
/** Makes a column of unsigned 32-bit numbers for a new {@link Table}. */
export const uint32 = (perRow = 1): Uint32Array => new Uint32Array(INITIAL_ROWS * perRow);
/** Makes a column of doubles for a new {@link Table}. */
export const float64 = (perRow = 1): Float64Array => new Float64Array(INITIAL_ROWS * perRow);

// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  type BookedConnection,
  ConnectionBook,
} from '../../../../../src/ingestion/otlp/server/connection-book.ts';

const closed: string[] = [];
const connection = (address: string, name: string, open = 0): BookedConnection => ({
  address,
  open,
  close: () => closed.push(name),
});

const bookOf = (max: number) => {
  closed.length = 0;
  return new ConnectionBook(max);
};

describe('ConnectionBook', () => {
  it('lets one address have all connections, and no more', () => {
    const book = bookOf(2);
    expect([1, 2, 3].map((n) => book.admit(connection('a', `a${n}`)))).toEqual([true, true, false]);
    expect(closed).toEqual([]);
  });

  it('makes room for others until all have as many, oldest and idle first', () => {
    const book = bookOf(4);
    for (const [name, open] of [
      ['a1', 1],
      ['a2', 0],
      ['a3', 0],
      ['a4', 0],
    ] as const) {
      book.admit(connection('a', name, open));
    }
    expect(book.admit(connection('b', 'b1'))).toBe(true);
    expect(book.admit(connection('b', 'b2'))).toBe(true);
    expect(book.admit(connection('b', 'b3'))).toBe(false);
    expect(closed).toEqual(['a2', 'a3']);
  });

  it('ends no connection that is in use', () => {
    const book = bookOf(2);
    book.admit(connection('a', 'a1', 1));
    book.admit(connection('a', 'a2', 1));
    expect(book.admit(connection('b', 'b1'))).toBe(false);
    expect(closed).toEqual([]);
  });

  it('has available again when a connection ends, once', () => {
    const book = bookOf(1);
    const first = connection('a', 'a1');
    book.admit(first);
    book.remove(first);
    book.remove(first);
    expect(book.admit(connection('b', 'b1'))).toBe(true);
    expect(book.admit(connection('c', 'c1'))).toBe(false);
  });
});

// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { checkLinearizability } from '../../../../src/offline/consistency/linearizability.ts';
import type { Operation } from '../../../../src/offline/consistency/operation.ts';
import { ofLength } from '../../../length.ts';
import { seededRandom } from '../../../rig/seeded-random.ts';

const check = (history: readonly Operation[], maxSteps?: number) =>
  checkLinearizability(new Map([['', history]]), maxSteps);

const after = ({ kind, value, expected }: Operation, held: string): string | null => {
  if (kind === 'write') return value;
  if (kind === 'append') return held + value;
  if (kind === 'read') return held === value ? held : null;
  if (kind === 'cas') return held === expected ? value : null;
  return held === expected ? null : held;
};

/** The definition: tries every order, with and without each operation that need not take effect. */
const hasOrder = (left: readonly Operation[], held = ''): boolean =>
  left.length === 0 ||
  left.some((next) => {
    const rest = left.filter((other) => other !== next);
    if (rest.some(({ end }) => end < next.start)) return false;
    const value = after(next, held);
    const mayBeLost = next.end === Infinity || next.isOptional === true;
    return (value !== null && hasOrder(rest, value)) || (mayBeLost && hasOrder(rest, held));
  });

const requiring = (history: readonly Operation[], kept: readonly Operation[]) =>
  history.map((each) => (kept.includes(each) ? each : { ...each, isOptional: true }));

describe.each([
  ['distinct writes', ['write', 'read'], ['', 'w0', 'w1', 'w2', 'w3']],
  ['a register with compare-and-set', ['write', 'read', 'cas', 'mismatch'], ['', 'a', 'b']],
  ['appends', ['append', 'append', 'write', 'read'], ['', 'a', 'b', 'ab']],
] as const)('%s', (name, kinds, values) => {
  it('agrees with a search through all orders, and gives a minimal proof', () => {
    const random = seededRandom(1);
    const below = (limit: number) => Math.floor(random() * limit);
    const pick = <Item>(items: readonly Item[]) => items[below(items.length)]!;
    const rounds = ofLength(1000, 60_000);
    let legal = 0;
    for (let round = 0; round < rounds; round += 1) {
      let writes = 0;
      const history = Array.from({ length: 2 + below(5) }, (): Operation => {
        const [kind, start] = [pick(kinds), below(10)];
        const value =
          name === 'distinct writes' && kind === 'write' ? `w${writes++}` : pick(values);
        const end = below(6) === 0 ? Infinity : start + below(5);
        return {
          kind,
          value,
          start,
          end,
          ...(/cas|mismatch/.test(kind) && { expected: pick(values) }),
        };
      });
      const [result, shown] = [check(history), JSON.stringify(history)];
      expect(result.verdict, shown).toBe(hasOrder(history) ? 'Linearizable' : 'NotLinearizable');
      if (result.verdict !== 'NotLinearizable') {
        legal += 1;
        continue;
      }
      const { operations, isMinimal } = result.counterexample;
      expect([isMinimal, hasOrder(requiring(history, operations))], shown).toEqual([true, false]);
      const needless = operations.filter(
        (_, at) => !hasOrder(requiring(history, operations.toSpliced(at, 1))),
      );
      expect(needless, shown).toEqual([]);
    }
    expect(Math.min(legal, rounds - legal)).toBeGreaterThan(rounds / 6);
  });
});

/** Clients of a correct store: each operation takes effect at one moment between its start and its end. */
const correctStore = (clients: number, keys: number, length: number): Map<string, Operation[]> => {
  const random = seededRandom(2);
  const held = new Map<string, string>();
  const all = Array.from({ length }, (_, moment) => {
    const [key, dice] = [String(Math.floor(random() * keys)), random()];
    const kind = dice < 0.45 ? 'read' : dice < 0.9 ? 'append' : 'write';
    const value = kind === 'read' ? (held.get(key) ?? '') : `<${moment}>`;
    const [start, end] = [moment - random() * clients, moment + random() * clients];
    const operation = { key, kind, value, start, end } as const;
    held.set(key, after(operation, held.get(key) ?? '') ?? '');
    return operation;
  });
  return Map.groupBy(all, ({ key }) => key);
};

it('accepts 50 clients of a correct store, and finds one stale read among them', () => {
  const store = correctStore(50, 10, 2000);
  expect(checkLinearizability(store).verdict).toBe('Linearizable');
  const history = store.get('7')!;
  const reads = history.filter(({ kind, value }) => kind === 'read' && value !== '');
  const stale = { ...reads.at(-9)!, value: reads[0]!.value };
  history.push(stale);
  expect(checkLinearizability(store)).toMatchObject({
    key: '7',
    counterexample: { operations: expect.arrayContaining([stale]) },
  });
});

describe('the budget', () => {
  /** Every subset of the writes must be tried before the read is known to be impossible. */
  const hard = Array.from({ length: 30 }, (_, at): Operation[] => [
    { kind: 'write', value: `${at}`, start: 0, end: 1 },
    { kind: 'mismatch', value: '', expected: `${at}`, start: 4, end: 5 },
  ]).flat();

  it('ends in Unknown, never in a pass', () => {
    const easy: Operation[] = [{ kind: 'write', value: 'a', start: 0, end: 1 }];
    const result = checkLinearizability(new Map(Object.entries({ hard, easy })), 100_000);
    expect(result).toMatchObject({ verdict: 'Unknown', undecidedKeys: ['hard'] });
    expect(result.steps).toBeLessThan(101_000);
  });

  it('is not used up by a hard key before the others are checked', () => {
    const wrong: Operation[] = [{ kind: 'read', value: 'a', start: 0, end: 1 }];
    const result = checkLinearizability(new Map(Object.entries({ hard, wrong })), 100_000);
    expect(result).toMatchObject({ verdict: 'NotLinearizable', key: 'wrong' });
  });

  it('leaves a counterexample that is not minimal, and says so', () => {
    const writes = Array.from(
      { length: 50 },
      (_, at): Operation => ({ kind: 'write', value: `${at}`, start: 2 * at, end: 2 * at + 1 }),
    );
    const result = check([...writes, { kind: 'read', value: '0', start: 200, end: 201 }], 60);
    expect(result).toMatchObject({ counterexample: { isMinimal: false } });
  });
});

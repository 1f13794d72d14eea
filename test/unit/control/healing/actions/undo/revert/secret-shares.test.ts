// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import {
  displaced,
  historyShare,
  MAX_JSON_BYTES,
  packed,
  type Slot,
  spaceForRequest,
  unpacked,
} from '../../../../../../../src/control/healing/actions/undo/revert/secret-shares.ts';
import { Dice } from '../../../../../../soak/dice.ts';

const sum = (slots: readonly Slot[]) => slots.reduce((all, { bytes }) => all + bytes, 0);
const isOpen = ({ expiresMs }: Slot) => expiresMs === undefined;
/** In base64. */
const KIB = 4_096 / 3;

it.each([3, 12, 32])('shares the Secret among %i namespaces, whatever each stores', (count) => {
  const dice = new Dice(count);
  let [slots, displacements] = [[] as readonly Slot[], 0];
  for (let storedMs = 0; storedMs < 600; storedMs += 1) {
    const namespace = `team-${dice.whole(1, count)}`;
    const open = slots.filter(isOpen);
    const space = spaceForRequest(slots, namespace);
    const promised = space + sum(open.filter((each) => each.namespace === namespace));
    expect(space).toBe(spaceForRequest(open, namespace));
    expect(promised).toBeGreaterThanOrEqual(12 * KIB);
    expect(promised).toBeLessThanOrEqual(96 * KIB);
    const expiresMs = dice.chance(0.5) ? undefined : Infinity;
    const most = expiresMs ? historyShare(slots, [namespace]) : space;
    const bytes = Math.floor(most * dice.pick([0.1, 0.5, 1]));
    const all = [
      ...slots.map((each) => (dice.chance(0.02) ? { ...each, expiresMs: Infinity } : each)),
      { namespace, name: String(storedMs), bytes, storedMs, expiresMs },
    ];
    const gone = displaced(all);
    slots = all.filter((each) => !gone.includes(each));
    expect(sum(slots)).toBeLessThanOrEqual(2 ** 20);
    expect(gone.filter(isOpen)).toEqual([]);
    for (const lost of gone)
      expect(
        sum(all.filter((each) => !isOpen(each) && each.namespace === lost.namespace)),
      ).toBeGreaterThan(historyShare(all, []));
    displacements += gone.length;
  }
  expect(displacements).toBeGreaterThan(100);
});

it.each([10, 100_000])('reads an entry of %i characters back, but no damaged one', (length) => {
  const entry = { storedMs: 1, value: 'é'.repeat(length) };
  expect(unpacked(packed(entry))).toEqual(entry);
  expect(unpacked(Buffer.from(JSON.stringify(entry)).toString('base64'))).toEqual(entry);
  expect(unpacked(packed(entry)?.slice(0, 24))).toBeUndefined();
});

it('stores nothing that it could not read back', () => {
  const entry = { storedMs: 1, value: 'x'.repeat(MAX_JSON_BYTES) };
  expect(packed(entry)).toBeUndefined();
});

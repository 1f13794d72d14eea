// SPDX-License-Identifier: Apache-2.0
import { randomBytes } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { LogKeys } from '../../../../src/base/instrumentation/log.ts';
import { withoutTerm } from '../../../../src/kubernetes/client/write-guard.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import {
  Checkpointer,
  type CheckpointPorts,
} from '../../../../src/operator/checkpoint/checkpointer.ts';
import { checkpointNames } from '../../../../src/operator/checkpoint/config-maps.ts';
import { encode } from '../../../../src/operator/checkpoint/format.ts';
import { answerBy } from '../../../model/answer-by.ts';
import { DEADLINE } from '../../../patience.ts';
import { silentLog } from '../../../rig/silent-log.ts';

const NAMES = checkpointNames('homeostat');
const MINUTE = 60_000;

let stopping = new AbortController();
afterEach(() => {
  stopping.abort();
  stopping = new AbortController();
});

/** A replica whose analysis has learned some pieces of text, and notes those that it is given. */
const replica = (
  learned: readonly string[] = [],
  change: Partial<CheckpointPorts> = {},
  intervalMs = 2 * MINUTE,
) => {
  const clock = new VirtualClock();
  const seen = { restored: [] as string[], warnings: [] as LogKeys[], complete: [] as boolean[] };
  const stored = new Map<string, Buffer>();
  const checkpointer = new Checkpointer(
    {
      clock,
      log: { ...silentLog, warn: (_, keys = {}) => seen.warnings.push(keys) },
      analysis: {
        query: answerBy({
          save: ({ kind, cursor }) => {
            const at = cursor ?? 0;
            return {
              kind,
              text: learned[at] ?? '',
              cursor: at + 1 < learned.length ? at + 1 : null,
            };
          },
          'stop-saving': ({ kind }) => ({ kind }),
          restore: ({ kind, text }) => ({ kind, restored: seen.restored.push(text), invalid: 0 }),
        }),
      },
      store: {
        names: NAMES,
        installation: async () => 'own',
        read: async (name) => stored.get(name) ?? null,
        write: async (name, bytes) => void stored.set(name, bytes),
      },
      fromPeer: async () => null,
      guard: () => null,
      worker: () => 0,
      onWritten: ({ isComplete }) => seen.complete.push(isComplete),
      ...change,
    },
    intervalMs,
  );
  const start = async (): Promise<void> => {
    checkpointer.start(stopping.signal);
    await vi.waitFor(() => expect(checkpointer.hasStarted).toBe(true), DEADLINE);
  };
  const saved = (text: string, installation = 'own', ageMs = 0): Buffer =>
    encode({ installation, savedMs: clock.wallMs() - ageMs, pieces: [gzipSync(text)] });
  return { clock, seen, stored, checkpointer, start, saved };
};

describe('a new replica', () => {
  it('takes the state of another replica, and else the checkpoint, the newest part last', async () => {
    const old = replica(['of the peer']);
    expect(await old.checkpointer.forPeer()).toBeNull();
    await old.start();
    for (const [fromPeer, expected] of [
      [() => old.checkpointer.forPeer(), ['of the peer']],
      [async () => null, ['older', 'newer']],
      [async () => Buffer.from('nonsense'), ['older', 'newer']],
    ] as const) {
      const { stored, saved, start, seen } = replica([], { fromPeer });
      stored.set(NAMES[0]!, saved('newer')).set(NAMES[1]!, saved('older', 'own', MINUTE));
      await start();
      expect(seen.restored).toEqual(expected);
    }
  });

  it('ignores what it cannot use, with a warning for each, and starts', async () => {
    const { stored, saved, start, seen } = replica();
    const parts = [saved('a').subarray(0, 70), saved('b', 'other'), saved('c', 'own', 61 * MINUTE)];
    for (const [at, bytes] of parts.entries()) stored.set(NAMES[at]!, bytes);
    await start();
    expect(seen.restored).toEqual([]);
    expect(seen.warnings.map(({ reason }) => reason)).toEqual(['damaged', 'foreign', 'stale']);
  });

  it('starts in time although the API server never answers', async () => {
    const hang = (signal: AbortSignal) =>
      new Promise<never>((_, reject) => signal.addEventListener('abort', reject));
    const store = { names: NAMES, installation: hang, write: async () => {} };
    const { clock, checkpointer, seen } = replica([], {
      store: { ...store, read: (_, signal) => hang(signal) },
    });
    checkpointer.start(stopping.signal);
    await clock.advance(40_000);
    expect(checkpointer.hasStarted).toBe(false);
    await clock.advance(6_000);
    expect([checkpointer.hasStarted, seen.warnings.length]).toEqual([true, 1]);
  });

  it('restores a worker that was replaced, but not one that dies of it', async () => {
    let [worker, asked] = [0, 0];
    const fromPeer = async () => {
      asked += 1;
      return null;
    };
    const { clock, start } = replica([], { worker: () => worker, fromPeer });
    await start();
    for (const expected of [2, 2, 3]) {
      worker += 1;
      await clock.advance(6 * MINUTE);
      expect(asked).toBe(expected);
    }
  });
});

describe('the checkpoint', () => {
  const leading = { guard: () => withoutTerm(1_000) };

  it.each([
    ['a standby', {}, 2 * MINUTE],
    ['a leader that has it turned off', leading, 0],
  ])('is not written by %s', async (_, change, intervalMs) => {
    const { clock, start, stored } = replica([], change, intervalMs);
    await start();
    await clock.advance(5 * MINUTE);
    expect(stored.size).toBe(0);
  });

  it('holds the first that fits, in parts that a ConfigMap takes', async () => {
    const learned = Array.from({ length: 12 }, () => randomBytes(300_000).toString('base64'));
    const { clock, start, stored, seen } = replica(learned, leading);
    await start();
    await clock.advance(MINUTE + 1_000);
    await vi.waitFor(() => expect(seen.complete).toEqual([false]), DEADLINE);
    expect([...stored.values()].map(({ length }) => length <= 2 ** 20)).toEqual([true, true, true]);
    const next = replica();
    await next.clock.advance(MINUTE);
    for (const [name, bytes] of stored) next.stored.set(name, bytes);
    await next.start();
    expect(next.seen.restored.map((each) => learned.indexOf(each))).toEqual([
      0, 1, 2, 3, 4, 5, 6, 7, 8,
    ]);
  });
});

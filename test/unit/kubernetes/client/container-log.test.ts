// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { readLogEnd } from '../../../../src/kubernetes/client/container-log.ts';

const PLACE = { namespace: 'shop', pod: 'web-0', container: 'app', previous: true };
const ERROR = 'FATAL the ledger is closed';
const HUGE = `DEBUG dump ${'x '.repeat(1_000_000)}`;

/** Serves a log as a kubelet does: `tailLines`, then `limitBytes`. */
const kubeletWith = (lines: readonly string[]) => ({
  request: async ({ query }: { query?: unknown }) => {
    const { tailLines, limitBytes } = Object(query);
    return `${lines.slice(-Number(tailLines)).join('\n')}\n`.slice(0, Number(limitBytes));
  },
});

it('reads the error beside a line that is larger than a read, whichever comes last', async () => {
  const ends = fc.constantFrom([ERROR, HUGE], [HUGE, ERROR]);
  await fc.assert(
    fc.asyncProperty(fc.nat(300), ends, async (length, end) => {
      const earlier = Array.from({ length }, (_, index) => `INFO step ${index}`);
      expect(await readLogEnd(kubeletWith([...earlier, ...end]), PLACE)).toContain(ERROR);
    }),
    { numRuns: 30 },
  );
});

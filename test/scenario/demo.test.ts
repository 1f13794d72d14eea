// SPDX-License-Identifier: Apache-2.0
// `make demo`: in the short form on a process node, which runs on every machine; what a real node adds is in
// replacement.test.ts, on the same stage. In the long form on both, until the leak has come back and is healed
// again.
import { describe, expect, it } from 'vitest';
import { runDemo } from '../../demo/run-demo.ts';
import { IS_LONG, ofLength } from '../length.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const NODES = ofLength(['process'] as const, ['process', 'real'] as const);
const skip = IS_LONG ? await reasonToSkipRealNode() : undefined;
if (skip !== undefined) console.warn(skip);

// One after the other: in one process each would hold up the requests of the other.
describe('the demo', () => {
  it.each(NODES)('proves every claim of its story on a %s node', async (node) => {
    if (node === 'real' && skip !== undefined) return;
    const { kind, rows } = await runDemo({
      ...{ isLong: IS_LONG, node, isColoured: false },
      write: (text) => process.stdout.write(text),
    });
    expect(kind).toBe(node);
    expect(rows.length).toBe(IS_LONG ? 9 : 6);
    expect(rows.filter(({ holds }) => !holds)).toEqual([]);
  });
});

// SPDX-License-Identifier: Apache-2.0
// The leak of `make demo`: in the short form on a process node, which runs on every machine; what a real node adds is
// in replacement.test.ts. In the long form on both, until the leak has come back and is healed again. The other
// scenarios are in demo-scenarios.long.test.ts.
import { describe, expect, it } from 'vitest';
import { Narrator } from '../../demo/narrator.ts';
import { runDemo } from '../../demo/run-demo.ts';
import { IS_LONG, ofLength } from '../length.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const NODES = ofLength(['process'] as const, ['process', 'real'] as const);
const skip = IS_LONG ? await reasonToSkipRealNode() : undefined;
if (skip !== undefined) console.warn(skip);

// One after the other: in one process each would hold up the requests of the other.
describe('the leak of the demo', () => {
  it.each(NODES)('passes every check on a %s node', async (node) => {
    if (node === 'real' && skip !== undefined) return;
    const { kind, checks } = await runDemo(
      { scenarios: ['leak'], node, isLong: IS_LONG, keepsCluster: false },
      new Narrator((text) => process.stdout.write(text), false),
    );
    expect(kind).toBe(node);
    expect(checks.filter(({ hasPassed }) => !hasPassed)).toEqual([]);
    expect(checks.length).toBe((IS_LONG ? 9 : 6) + (node === 'real' ? 2 : 0));
  });
});

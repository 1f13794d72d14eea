// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { printFindings } from '../../../src/cli/findings.ts';
import { Page } from '../../../src/cli/page.ts';
import { drawingsOf } from '../../../src/control/incidents/concurrency-drawing.ts';
import { isCycle, isOnCycle, mainPathOf } from '../../../src/control/incidents/concurrency-text.ts';
import { LOST_UPDATE, POOL_DEADLOCK } from '../../fixtures/console/findings.ts';

it('draws a wait-for cycle and an interleaving, and says how sure each finding is', () => {
  const page = new Page({ width: 100, isColoured: false });
  printFindings(page, [POOL_DEADLOCK, LOST_UPDATE], { margin: 10, headOf: (label) => [label] });
  expect(page.toString()).toMatchInlineSnapshot(`
    "
    Finding   Connection pool deadlock (proven): orders-db
              All 10 connections are in use, and no statement has ended for 25s.

              ┌─► pod orders-7d9f-x2k4p  [blocker]
              │   │ waits for a connection of
              │   ▼
              │   pool orders-db
              │   │ is held by
              └───┘
              workload gateway ── waits for ─► pod orders-7d9f-x2k4p  [blocker]

    Remedies  - Use the connection of the transaction for every statement in it.

    Finding   Lost update (suspected): POST /deposit
              14 pairs of requests read and then wrote the same row of accounts.
    Caveat    Traces are sampled at 10 %.

                        A: POST /deposit   B: POST /deposit
                 +0 ms  SELECT accounts    │
               +0.4 ms  │                  SELECT accounts
               +3.1 ms  UPDATE accounts    │
              +12.5 ms  │                  ✗ UPDATE accounts
              ✗ marks the conflict
              A: trace 4bf92f3577b34da6a3ce929d0e0e4736, pod bank-1
              B: trace 0af7651916cd43dd8448eb211c80319c

    Remedies  - Read the row with SELECT ... FOR UPDATE.
              - Add a version column.
    "
  `);
});

it('draws every edge and node of any graph, and a cycle whenever there is one', async () => {
  const node = fc.nat(5);
  const graphs = fc.array(fc.tuple(node, node), { maxLength: 10 }).map((pairs) => ({
    nodes: [0, 1, 2, 3, 4, 5].map((at) => ({ type: 'Pod', name: `n${at}\n`, isBlocker: at === 0 })),
    edges: pairs.map(([from, to], at) => ({ from, to, label: `<e${at}>` })),
  }));
  await fc.assert(
    fc.property(graphs, (waitFor) => {
      const lines = drawingsOf({ ...POOL_DEADLOCK, waitFor }).flat();
      const text = lines.join(' ');
      expect(text).not.toContain('\n');
      for (const { label } of waitFor.edges) expect(text.split(label)).toHaveLength(2);
      for (const { name } of waitFor.nodes) expect(text).toContain(name.trim());
      // Edges that remain after removing those that lead nowhere, again and again, contain a cycle.
      const remaining = waitFor.nodes.reduce(
        (left) => left.filter(({ to }) => left.some(({ from }) => from === to)),
        waitFor.edges,
      );
      const path = mainPathOf(waitFor);
      expect(isCycle(path)).toBe(remaining.length > 0);
      expect(path.some((edge) => isOnCycle(waitFor, edge))).toBe(remaining.length > 0);
      expect(path.slice(1).map(({ from }) => from)).toEqual(path.slice(0, -1).map(({ to }) => to));
    }),
    { seed: 35 },
  );
});

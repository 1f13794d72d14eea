// SPDX-License-Identifier: Apache-2.0
// Runs the commands of docs/tutorial.md, as written, on a real node.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HealingAction } from '../../src/api/healing-action.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import {
  startTutorialCluster,
  type TutorialCluster,
  tutorialSections,
} from '../rig/tutorial/cluster.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const sections = tutorialSections();

let tutorial: TutorialCluster;

const followNextSection = async (): Promise<void> => {
  const scripts = sections.shift() ?? [];
  expect(scripts).not.toEqual([]);
  for (const script of scripts) console.log(await tutorial.follow(script));
};

const podNames = async (): Promise<readonly string[]> =>
  (await tutorial.list<{ metadata: { name: string } }>('pods')).map(
    ({ metadata }) => metadata.name,
  );

/** Mode and target of each action that has reached this phase. */
const actionsIn = async (phase: string) =>
  (await tutorial.list<HealingAction>('healingactions'))
    .filter(({ status }) => status?.phase === phase)
    .map(({ spec }) => ({ mode: spec.mode, pod: spec.target.name }));

describe.skipIf(skip !== undefined)('docs/tutorial.md', () => {
  beforeAll(async () => {
    tutorial = await startTutorialCluster('tutorial');
  });

  afterAll(() => tutorial?.cluster.stop());

  it('installs, simulates, acts after an approval, acts alone, and uninstalls', async () => {
    await followNextSection();
    await followNextSection();
    const [first] = await podNames();

    await followNextSection();
    expect(await actionsIn('Simulated')).toContainEqual({ mode: 'DryRun', pod: first });
    expect(await podNames()).toEqual([first]);

    await followNextSection();
    expect(await actionsIn('Succeeded')).toEqual([{ mode: 'Approve', pod: first }]);
    const [second, ...others] = await podNames();
    expect([second === first, others]).toEqual([false, []]);

    await followNextSection();
    expect(await actionsIn('Succeeded')).toContainEqual({ mode: 'Auto', pod: second });
    expect(await tutorial.list('healingapprovals')).toHaveLength(1);

    await followNextSection();
    expect(await tutorial.shell('kubectl get deployments -n homeostat-system -o name')).toBe('');
    expect(sections).toEqual([]);
  });
});

// SPDX-License-Identifier: Apache-2.0
// Drawn episodes with rules: alerts that flap, are silenced or fire everywhere, Jobs that fail or hang, and kills.

import { expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import { approveAll } from '../../model/people.ts';
import { Dice } from '../../soak/dice.ts';
import { JOBS, RESTART, RUNBOOK, RuleStage } from '../loop/rule-stage.ts';

const BUDGET = 4;

const disturb = (rules: RuleStage, dice: Dice): void => {
  const [name, { server }] = [dice.pick(['web', 'api']), rules.stage];
  rules.job = dice.pick(['Cures', 'Cures', 'Succeeds', 'Fails', 'Hangs', 'Lost']);
  if (dice.chance(0.3)) rules.alerts?.delete(name);
  else rules.fire({ isSuppressed: dice.chance(0.15) }, name);
  if (dice.chance(0.2)) for (const { metadata } of server.peek(JOBS)) server.remove(JOBS, metadata);
};

it.each(Array.from({ length: ofLength(1, 20) }, (_, seed) => seed + 1))(
  'seed %i keeps every limit',
  async (seed) => {
    const dice = new Dice(seed);
    const areAlertsTrusted = dice.chance(0.7);
    const safety = {
      cooldown: { perTarget: '1m', perAction: '0s' },
      budgets: [{ name: 'all', max: BUDGET, window: '1h', scope: 'Policy' }],
    };
    const rules = await RuleStage.of(
      dice.pick([
        [RUNBOOK, RESTART],
        [RESTART, RUNBOOK],
      ]),
      { others: ['api'], trust: { areAlertsTrusted }, policy: { safety } },
    );
    const { stage } = rules;
    const [killRate, firing] = [dice.pick([0, 0.1, 0.3]), new Set<string>()];
    approveAll(stage.server, stage.clock);
    stage.afterWrite = ({ resource }) => {
      if (['healingactions', 'jobs', 'pods'].includes(resource) && dice.chance(killRate))
        stage.kill();
    };
    const check = () => {
      const nowMs = stage.clock.wallMs();
      for (const name of rules.alerts!.keys()) firing.add(`${name} ${nowMs}`);
      expect(
        stage.records.filter(({ status }) => ['Executing', 'Settling'].includes(status?.phase))
          .length,
      ).toBeLessThan(2);
      expect(
        stage.cluster.podsOf('web').filter(({ isEndpoint }) => isEndpoint).length,
      ).toBeGreaterThan(1);
    };
    await rules.fire().run(40, check);
    for (let turn = 0; turn < 8; turn += 1) {
      disturb(rules, dice);
      await stage.run(dice.pick([10, 40, 150]), check);
    }
    rules.alerts?.clear();
    const isOver = () => stage.records.every(({ status }) => status?.finishedAt);
    await stage.run(1_200, isOver);
    expect(isOver()).toBe(true);

    const names = rules.created.map(({ metadata }) => metadata.name);
    expect(names).toEqual([...new Set(names)]);
    expect(stage.records.length).toBeGreaterThan(0);
    const acted = stage.records.filter(({ status }) => status.actedAt);
    expect(acted.length).toBeLessThanOrEqual(BUDGET);
    for (const { spec, status } of acted) {
      expect(status.approval === undefined).toBe(areAlertsTrusted);
      const wasActive = firing.has(
        `${spec.workload.name} ${Math.floor(Date.parse(status.finishedAt) / 1_000 - 20) * 1_000}`,
      );
      expect(status.phase === 'Succeeded' && wasActive).toBe(false);
    }
  },
);

it('neither acts nor asks for an alert on all workloads', async () => {
  const others = Array.from({ length: ofLength(4, 49) }, (_, at) => `app${at}`);
  const rules = await RuleStage.of([RUNBOOK, { ...RESTART, mode: 'Approve' }], { others });
  const stage = await rules.fire({ labels: {} }).run(30);
  expect([stage.records, stage.incident.reason]).toEqual([[], 'StormActive']);
});

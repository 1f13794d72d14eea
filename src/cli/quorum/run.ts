// SPDX-License-Identifier: Apache-2.0

import type { QuorumGroupStatus } from '../../api/quorum-group.ts';
import { HEARTBEAT_MS } from '../../api/quorum-group.ts';
import type { Repair } from '../../api/repair.ts';
import { isTurning, TURNING } from '../../console/views/quorum-state.ts';
import {
  commandsOfStep,
  isStopReason,
  isUnfinished,
} from '../../control/quorum/decide/repair/unfinished.ts';
import { parseQuorumGroup } from '../../kubernetes/objects/parse-kinds.ts';
import { expectNamespace } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import { printManualSteps, printMatrix } from '../matrix.ts';
import type { Page } from '../page.ts';
import type { Subcommand } from '../subcommand.ts';

const SHOWN_MOVES = 5;

const print = (
  page: Page,
  {
    verdict,
    summary,
    members,
    leader,
    moves,
    steered = [],
    memberChanges = [],
    writable,
    failoverReady,
    reason,
    message,
  }: QuorumGroupStatus,
): void => {
  page.beside(0, [], `${verdict}: ${summary}`);
  if (reason !== undefined) page.beside(0, [], `${reason}: ${message}`);
  for (const [type, seen] of Object.entries({ Writable: writable, FailoverReady: failoverReady }))
    if (seen !== undefined && seen.status !== 'True' && !summary.includes(seen.message))
      page.beside(0, [], `${type} is ${seen.status}: ${seen.message}`);
  printMatrix(page, { members, leader });
  if (steered.length > 0) {
    page.line();
    page.table(
      ['TIME', 'STEERED', 'OUTCOME', 'WHY'],
      steered
        .slice(-SHOWN_MOVES)
        .map((each) => [each.time, each.member, each.outcome, each.message]),
    );
  }
  if (memberChanges.length > 0) {
    page.line();
    page.table(
      ['TIME', 'CHANGE', 'MEMBER', 'OUTCOME', 'WHY'],
      memberChanges
        // A fence that lasts is never hidden by later changes.
        .filter(
          ({ endedAt }, index) =>
            endedAt === undefined || index >= memberChanges.length - SHOWN_MOVES,
        )
        .map((each) => [each.time, each.action, each.member, each.outcome, each.message]),
    );
  }
  if (moves.length === 0) return;
  page.line();
  page.table(
    ['TIME', 'FROM', 'TO', 'OUTCOME', 'WHY'],
    moves
      .slice(-SHOWN_MOVES)
      .map((each) => [each.time, each.from, each.to, each.outcome, each.message]),
  );
};

const printAdvice = (page: Page, status: QuorumGroupStatus, isCurrent: boolean): void => {
  const { manualSteps = [], dataRisks = [] } = status;
  // A command for a state that may have passed could lose data.
  if (isCurrent) printManualSteps(page, manualSteps);
  if (dataRisks.length > 0) page.line();
  for (const { setting, message } of dataRisks)
    page.beside(0, [], `Risk to data, ${setting}: ${message}`);
};

/** @param byHand where the commands of the remaining steps are to run; `null`: none are printed */
const printRepair = (
  page: Page,
  repair: Repair,
  byHand: { readonly namespace: string; readonly name: string } | null,
): void => {
  const { action, member, state, reason, message, evidence, snapshot, members, steps, done } =
    repair;
  const volumes = members.flatMap((each) => each.volumes);
  page.line();
  page.beside(0, [], [`${action} ${member}`, state, reason ?? [], message ?? []].flat().join(': '));
  page.beside(0, [], `Why: ${evidence}`);
  if (done === 0) {
    page.beside(0, [], 'Take a snapshot first:');
    for (const command of snapshot.split('\n')) page.beside(2, [], command);
  }
  if (volumes.length > 0) page.beside(0, [], `Old data is kept in: ${volumes.join(', ')}`);
  if (byHand !== null)
    page.beside(
      0,
      [],
      'To finish it manually, check that it is still needed, point etcdctl at a serving member, and let each step take effect before the next. The first step may already be done.',
    );
  for (const [index, step] of steps.entries()) {
    page.beside(2, [], `[${index < done ? 'x' : ' '}] ${step.text}`);
    if (byHand === null || index < done) continue;
    for (const command of commandsOfStep(repair, step, byHand))
      page.line('      ', { strong: command });
  }
};

export const runQuorum: Subcommand['run'] = async (asked) => {
  const cluster = await asked.cluster();
  const { namespace } = cluster;
  const name = asked.args[0]?.split('/').at(-1) ?? '';
  const data = await cluster.get(KINDS.groups, { namespace, name });
  const status = parseQuorumGroup(data)?.status;
  if (status === undefined) {
    await expectNamespace(cluster);
    throw new Failure(
      EXIT.finding,
      `no group ${name} is watched in ${namespace}: a policy must target the StatefulSet with \`quorum: { system: etcd }\`, \`patroni\` or \`sentinel\``,
    );
  }
  const isCurrent = asked.now - Date.parse(status.observedAt ?? '') < 2 * HEARTBEAT_MS;
  const isHealthy = status.verdict === 'Healthy';
  return {
    data,
    code: isCurrent && isHealthy && !isTurning(status) ? EXIT.fine : EXIT.finding,
    print: (page) => {
      if (!isCurrent)
        page.beside(
          0,
          [],
          `Out of date: last updated ${status.observedAt}. Run ${asked.program} doctor to see why.`,
        );
      print(page, isTurning(status) ? { ...status, summary: TURNING } : status);
      printAdvice(page, status, isCurrent);
      const { repair } = status;
      const isByHand = isUnfinished(repair) && (!isCurrent || isStopReason(repair.reason));
      if (status.repair) printRepair(page, status.repair, isByHand ? { namespace, name } : null);
    },
  };
};

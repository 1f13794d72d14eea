// SPDX-License-Identifier: Apache-2.0
/** Makes the case file of the facts. The menu and the frame come first, and the items share the rest. */

import { NO_LOG_QUOTES } from '../../../base/domain/cluster/marks.ts';
import { parseIncident } from '../../../kubernetes/objects/parse-incident.ts';
import { parseHealingAction, parseHealingPolicy } from '../../../kubernetes/objects/parse-kinds.ts';
import { podFacts, workloadFacts } from '../../../kubernetes/objects/pod-facts.ts';
import { basisOf, type MenuEntry, type MenuFacts, menuOf } from '../menu/menu.ts';
import { type CaseFile, MAX_CASE_CHARS } from './case-file.ts';
import { type CaseFacts, ofKind } from './facts.ts';
import { changeLanes } from './items/changes.ts';
import { eventLanes } from './items/events.ts';
import { incidentLanes } from './items/incident.ts';
import { logLanes } from './items/logs.ts';
import { surroundingLanes } from './items/surroundings.ts';
import { workloadLanes } from './items/workloads.ts';
import { nearest } from './members.ts';
import { fairShares, type Lane } from './shares.ts';
import { caseFileText, entryLine, HEADINGS_CHARS } from './text.ts';
import { listed } from './wording.ts';

/** Of the fixes of the menu, and of the last item, which says what was cut. */
const MAX_CHARS = { fixes: 5_000, cut: 300 } as const;

const menuFactsOf = (facts: CaseFacts): MenuFacts => {
  const incident = parseIncident(facts.incident) ?? undefined;
  const policy = ofKind(facts, 'HealingPolicy').find(
    ({ metadata }) => metadata.uid === incident?.spec.policyRef.uid,
  );
  return {
    incident,
    workloads: facts.members.flatMap(({ raw, kind, pods }) => {
      const workload = workloadFacts(raw, { apiVersion: raw?.apiVersion ?? '', kind });
      return workload ? [{ workload, pods: pods.flatMap((pod) => podFacts(pod) ?? []) }] : [];
    }),
    actions: ofKind(facts, 'HealingAction').flatMap((raw) => parseHealingAction(raw) ?? []),
    policy: parseHealingPolicy(policy) ?? undefined,
  };
};

/** The last fixes are the farthest from the fault. */
const bounded = (menu: readonly MenuEntry[]): readonly MenuEntry[] => {
  let chars = 0;
  return menu.filter((entry) => {
    chars += entryLine(entry).length + 1;
    return entry.fix === undefined || chars <= MAX_CHARS.fixes;
  });
};

const gapLane = (facts: CaseFacts, object: string): Lane => {
  const { gaps, members, incident, mayQuote } = facts;
  const keysOf = (some: typeof members): string => some.map(({ key }) => key).join(', ');
  const withheld = members.filter(({ isWithheld }) => mayQuote && isWithheld);
  const far = members.slice(nearest(members).length);
  const unseen = incident?.status?.unknownChanges ?? [];
  const texts = [
    'Never read: Secrets, nodes, other namespaces, and what is inside a volume or a database. Earlier values are known only for pod templates.',
    ...[...Map.groupBy(gaps, ({ why }) => why)].map(
      ([why, same]) => `Missing (${why}): ${same.map(({ what }) => what).join(', ')}`,
    ),
    withheld.length > 0 &&
      `Quotes and values are withheld, since ${NO_LOG_QUOTES} is or may be set: ${keysOf(withheld)}`,
    unseen.length > 0 && `Homeostat may have missed changes of: ${unseen.join(', ')}`,
    far.length > 0 && `Further workloads, not described: ${keysOf(far)}`,
  ];
  return { kind: 'Gap', weight: 1, lines: texts.flatMap((text) => (text ? { object, text } : [])) };
};

export const buildCaseFile = (facts: CaseFacts): CaseFile => {
  const { namespace, workload, nowMs, members } = facts;
  const menuFacts = menuFactsOf(facts);
  const wholeMenu = menuOf(menuFacts);
  const incident = facts.incident?.metadata;
  const frame: CaseFile = {
    namespace,
    ...(incident && { incident: { name: incident.name, uid: incident.uid } }),
    workload,
    workloads: members.map(({ kind, name }) => ({ kind, name })),
    madeAtMs: nowMs,
    basis: basisOf(menuFacts),
    items: [],
    menu: bounded(wholeMenu),
  };
  const object = `Namespace/${namespace}`;
  const { items, cut } = fairShares(
    [
      ...changeLanes(facts),
      ...incidentLanes(facts),
      ...workloadLanes(facts),
      ...surroundingLanes(facts),
      ...eventLanes(facts),
      ...logLanes(facts),
      gapLane(facts, object),
    ],
    MAX_CASE_CHARS - caseFileText(frame).length - HEADINGS_CHARS - MAX_CHARS.cut,
  );
  const cutFixes = wholeMenu.length - frame.menu.length;
  const leftOut = listed([
    ...[...Map.groupBy(cut, (kind) => kind)].map(([kind, same]) => `${same.length} ${kind}`),
    cutFixes > 0 && `${cutFixes} of the menu`,
  ]);
  if (leftOut !== '')
    items.push({ kind: 'Gap', object, text: `Items left out for lack of space: ${leftOut}` });
  return { ...frame, items: items.map((item, index) => ({ number: index + 1, ...item })) };
};

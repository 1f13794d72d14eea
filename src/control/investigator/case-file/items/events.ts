// SPDX-License-Identifier: Apache-2.0
/** The Events of the namespace, with the output of probes. Each workload has a lane, and all other objects share one. */

import { withoutQuotes } from '../../../../base/domain/telemetry/quotation.ts';
import type { KubeObject } from '../../../../kubernetes/client/resource.ts';
import { filteredEvent } from '../../../../kubernetes/objects/foreign-text.ts';
import { messageOf } from '../../../../kubernetes/objects/message.ts';
import { countAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { toldEvent } from '../../../../kubernetes/objects/told-event.ts';
import { isProbeEvent, withQuotedOutput } from '../../../healing/detect/investigate/probes.ts';
import { type CaseFacts, ofKind, withholdsShared } from '../facts.ts';
import { createdMsOf, LEAD_MS, ownerIn } from '../members.ts';
import type { Lane } from '../shares.ts';
import { listed, shortened, timesText } from '../wording.ts';

const MAX = { events: 400, message: 420, objects: 3 } as const;
/** The steps of every start, which the pods show better. */
const ROUTINE = /^(?:Scheduled|Pull(?:ing|ed)|Created|Started|SuccessfulCreate)$/;

/** Any program that may create an Event chooses its reason and the name of its object. */
const wordAt = (raw: unknown, ...path: readonly string[]): string =>
  /^[\w.:-]{1,253}$/.exec(textAt(raw, ...path))?.[0] ?? 'unknown';

const lastMsOf = (raw: KubeObject): number =>
  timeAt(raw, 'series', 'lastObservedTime') ?? timeAt(raw, 'lastTimestamp') ?? createdMsOf(raw);

const messageText = (raw: KubeObject, isWithheld: boolean): string => {
  const event = { reason: textAt(raw, 'reason'), message: messageOf(raw), lastMs: 0 };
  const text = isProbeEvent(event)
    ? withQuotedOutput(event, () => isWithheld).message
    : (toldEvent(raw)?.message ?? filteredEvent(event));
  return shortened(isWithheld ? withoutQuotes(text) : text, MAX.message);
};

export const eventLanes = (facts: CaseFacts): readonly Lane[] => {
  const ownerOf = ownerIn(facts);
  const members = new Map(facts.members.map((member) => [member.key, member]));
  const events = ofKind(facts, 'Event')
    .filter(
      (raw) => lastMsOf(raw) > facts.sinceMs - LEAD_MS && !ROUTINE.test(textAt(raw, 'reason')),
    )
    // Homeostat's own Events repeat its Incidents and HealingActions.
    .filter(
      (raw) =>
        !/^homeostat/.test(textAt(raw, 'reportingComponent') || textAt(raw, 'source', 'component')),
    )
    .sort((a, b) => lastMsOf(b) - lastMsOf(a))
    .slice(0, MAX.events)
    .map((raw) => {
      const object = ['kind', 'name']
        .map((field) => wordAt(raw, 'involvedObject', field))
        .join('/');
      const member = members.get(ownerOf(object));
      return {
        object,
        member,
        isWarning: textAt(raw, 'type') === 'Warning',
        text: `${wordAt(raw, 'reason')}: ${messageText(raw, member?.isWithheld ?? withholdsShared(facts))}`,
        count: Math.max(countAt(raw, 1, 'count'), countAt(raw, 1, 'series', 'count')),
        firstMs: timeAt(raw, 'firstTimestamp') ?? createdMsOf(raw),
        lastMs: lastMsOf(raw),
      };
    });
  return [...Map.groupBy(events, ({ member }) => member)].map(([member, own]) => {
    // The same Event of two replicas differs in their addresses and generated names.
    const groups = Map.groupBy(own, ({ text }) =>
      text.replace(/\d+(?:\.\d+){3}|-[b-df-hj-np-tv-z\d]{5}\b/g, ''),
    );
    const lines = [...groups.values()].flatMap((same, age) => {
      const [newest] = same;
      if (newest === undefined) return [];
      const [object = '', ...others] = new Set(same.map((each) => each.object));
      const times = {
        count: same.reduce((sum, { count }) => sum + count, 0),
        firstMs: Math.min(...same.map(({ firstMs }) => firstMs)),
        lastMs: newest.lastMs,
      };
      const also = others.length > 0 && `(also ${others.slice(0, MAX.objects).join(', ')})`;
      const text = listed([timesText(times, facts.nowMs), newest.text, also], ' ');
      return [{ object, text, rank: newest.isWarning ? age : 3 + 2 * age }];
    });
    return { kind: 'Event', weight: member?.weight ?? 2, lines: lines.toReversed() };
  });
};

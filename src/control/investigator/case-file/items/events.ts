// SPDX-License-Identifier: Apache-2.0
/** The Events of the namespace, with the output of probes. Each workload has a lane, and all other objects share one. */

import { withoutQuotes } from '../../../../base/domain/telemetry/quotation.ts';
import type { KubeObject } from '../../../../kubernetes/client/resource.ts';
import { filteredEvent } from '../../../../kubernetes/objects/foreign-text.ts';
import { messageOf } from '../../../../kubernetes/objects/message.ts';
import { countAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { toldEvent } from '../../../../kubernetes/objects/told-event.ts';
import { isProbeEvent, withQuotedOutput } from '../../../healing/detect/investigate/probes.ts';
import { type CaseFacts, keyOf, ofKind, withholdsShared } from '../facts.ts';
import { createdMsOf, LEAD_MS, ownerIn } from '../members.ts';
import type { Lane } from '../shares.ts';
import { listed, shortened, timesText } from '../wording.ts';

const MAX = { events: 400, message: 420, objects: 3 } as const;
/** The steps of every start and end, which the pods and Jobs show better. A hook's Job may leave only `Completed`. */
const ROUTINE =
  /^(?:Scheduled|Pull(?:ing|ed)|Created|Started|Successful(?:Create|Delete)|SawCompletedJob|NoPods)$/;
const WAIT = /^Failed(?:Scheduling|Binding)$/;

/** Any program that may create an Event chooses its reason and the name of its object. */
const wordAt = (raw: unknown, ...path: readonly string[]): string =>
  /^[\w.:-]{1,253}$/.exec(textAt(raw, ...path))?.[0] ?? 'unknown';

const lastMsOf = (raw: KubeObject): number =>
  timeAt(raw, 'series', 'lastObservedTime') ?? timeAt(raw, 'lastTimestamp') ?? createdMsOf(raw);

const messageText = (raw: KubeObject, isWithheld: boolean): string => {
  const event = { reason: textAt(raw, 'reason'), message: messageOf(raw), lastMs: 0 };
  const text = isProbeEvent(event)
    ? withQuotedOutput(event, () => isWithheld).message
    : (toldEvent(raw)?.message ??
      // Unless a probe has failed, the message only names the container, which the filter often drops.
      (event.reason === 'Killing' ? 'the kubelet is stopping a container' : filteredEvent(event)));
  return shortened(isWithheld ? withoutQuotes(text) : text, MAX.message);
};

const objectOf = (raw: KubeObject): string =>
  ['kind', 'name'].map((field) => wordAt(raw, 'involvedObject', field)).join('/');

export const eventLanes = (facts: CaseFacts): readonly Lane[] => {
  const ownerOf = ownerIn(facts);
  const members = new Map(facts.members.map((member) => [member.key, member]));
  const placed = new Set(
    ofKind(facts, 'Pod', 'PersistentVolumeClaim')
      .filter((raw) => textAt(raw, 'status', 'phase') !== 'Pending')
      .map(keyOf),
  );
  const isTelling = (raw: KubeObject): boolean =>
    lastMsOf(raw) > facts.sinceMs - LEAD_MS &&
    !ROUTINE.test(textAt(raw, 'reason')) &&
    !(
      WAIT.test(textAt(raw, 'reason')) &&
      lastMsOf(raw) < facts.sinceMs &&
      placed.has(objectOf(raw))
    ) &&
    // Homeostat's own Events repeat its Incidents and HealingActions.
    !/^homeostat/.test(textAt(raw, 'reportingComponent') || textAt(raw, 'source', 'component'));
  const events = ofKind(facts, 'Event')
    .filter(isTelling)
    .sort((a, b) => lastMsOf(b) - lastMsOf(a))
    .slice(0, MAX.events)
    .map((raw) => {
      const object = objectOf(raw);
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
    const lines = [...groups.values()].flatMap(([newest, ...others], age) => {
      if (newest === undefined) return [];
      // Each keeps its own times, or an old failure of a healthy pod would read as current.
      const also = listed([
        ...others
          .slice(0, MAX.objects)
          .map((each) => `${each.object} ${timesText(each, facts.nowMs)}`),
        others.length > MAX.objects && `${others.length - MAX.objects} more`,
      ]);
      const text = listed(
        [timesText(newest, facts.nowMs), newest.text, also && `(also ${also})`],
        ' ',
      );
      return [{ object: newest.object, text, rank: newest.isWarning ? age : 3 + 2 * age }];
    });
    return { kind: 'Event', weight: member?.weight ?? 2, lines: lines.toReversed() };
  });
};

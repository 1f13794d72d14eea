// SPDX-License-Identifier: Apache-2.0
/** What has changed: by the Incident, by the revisions of pod templates, and by the times in `managedFields`. */

import { CRON_JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import { isRecord } from '../../../../base/domain/runtime/json.ts';
import { counted } from '../../../../base/domain/text/format.ts';
import { redact } from '../../../../base/domain/text/redact.ts';
import type { KubeObject } from '../../../../kubernetes/client/resource.ts';
import { isByTool } from '../../../../kubernetes/objects/changes/metadata.ts';
import { maskedTemplate } from '../../../../kubernetes/objects/masked-template.ts';
import { type Part, partsOf, valuesAt } from '../../../../kubernetes/objects/parts.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt, textsAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { rowOf, shownValue } from '../../../healing/actions/undo/revert/difference.ts';
import type { Revision } from '../../../healing/diagnose/release/last-healthy.ts';
import { revisionsOf } from '../../../healing/diagnose/release/revisions.ts';
import { type CaseFacts, keyOf, type Member, ofKind, withholdsShared } from '../facts.ts';
import { configMapsUsedBy, createdMsOf, LEAD_MS, nearest } from '../members.ts';
import type { Lane, LaneLine } from '../shares.ts';
import { agoText, clockText, compact, HIDDEN, listed, quoted } from '../wording.ts';

const MAX = { revisions: 3, fields: 8, writes: 8, keys: 24, chunks: 3 } as const;
/** The writes of one manager within this time are shown as one deploy. */
const DEPLOY_MS = 20_000;
/** What controllers and Homeostat write, which other items show. */
const UNWRITTEN =
  /^(?:ReplicaSet|ControllerRevision|EndpointSlice|Event|PodMetrics|Incident|HealingAction|HealingPolicy)$/;

const recordedLines = ({ incident, nowMs }: CaseFacts): readonly LaneLine[] => {
  const { changes = [], deploy } = incident?.status ?? {};
  const clock = (time: string): string => clockText(Date.parse(time), nowMs);
  const lines = changes.map(({ kind, name, operation, time, effectiveTime, manager, ...row }) => ({
    object: `${kind}/${name}`,
    text: operation
      ? listed([
          listed([operation, time && `at ${clock(time)}`, manager && `by ${manager}`], ' '),
          effectiveTime && `in effect since ${clock(effectiveTime)}`,
          row.workload && `reaches ${row.workload}`,
          row.fields.length > 0 && `changed: ${row.fields.join('; ')}`,
        ])
      : listed([
          `May have changed${time ? ` at ${clock(time)}` : ''}, which was not seen`,
          ...row.fields,
        ]),
  }));
  if (deploy === undefined) return lines;
  const objects = deploy.objects.map(({ kind, name, operation }) => `${kind}/${name} ${operation}`);
  const text = listed([
    `One deploy by ${deploy.manager} at ${clock(deploy.time)}`,
    deploy.helm && `from Helm revision ${deploy.helm.from} to ${deploy.helm.to}`,
    deploy.migration && `with Job ${deploy.migration}, which may have migrated data`,
    ...objects,
  ]);
  return [{ object: `Incident/${incident?.metadata.name}`, text }, ...lines];
};

/** Where the rule for values hides a field, the masked templates may still show how it differs. */
const partText = (part: Part, masked: readonly unknown[], isWithheld: boolean): string => {
  const { path } = part;
  const row = isWithheld ? { path } : rowOf(part);
  const [before, now] =
    row.now === undefined
      ? masked.map((value) => valuesAt(path, { path: '', value }).map(compact)[0])
      : [row.after, row.now];
  const values = [before, now].map((each) => (typeof each === 'string' ? quoted(each) : 'unset'));
  return `${path.replace(/^spec\./, '')}: ${before === now ? `changed ${HIDDEN}` : values.join(' -> ')}`;
};

const revisionLane = (member: Member, [now, before]: readonly Revision[], facts: CaseFacts) => {
  if (now === undefined || before === undefined) return [];
  const parts = ['spec', 'metadata'].flatMap((part) =>
    partsOf(part, at(now.template, part), at(before.template, part)),
  );
  const masked = [before, now].map(({ template }) => maskedTemplate(template));
  const when = now.isReused ? 'a return to the template of' : 'made at';
  // The names are kept even if not all values fit.
  const names =
    parts.length > MAX.fields ? parts.map(({ path }) => path.replace(/^.*\]\./, '')) : [];
  const texts = [
    `Revision ${before.number} (${before.hash}) -> ${now.number} (${now.hash}), ${when} ${agoText(now.createdAtMs, facts.nowMs)}, changed ${listed([counted(parts.length, 'field'), ...names])}`,
    ...parts.map((part) => partText(part, masked, member.isWithheld)),
  ];
  const isRecent = now.isReused || now.createdAtMs > facts.sinceMs - LEAD_MS;
  const lines = texts.map((text) => ({ object: member.key, text }));
  return [{ kind: 'Change', weight: member.weight / (isRecent ? 1 : 8), lines } as const];
};

const revisionLanes = (member: Member, facts: CaseFacts): readonly Lane[] => {
  const all = ofKind(facts, 'ReplicaSet', 'ControllerRevision');
  const revisions = revisionsOf(all, member.raw?.metadata.uid ?? '');
  return revisions
    .slice(0, MAX.revisions)
    .flatMap(({ createdAtMs }, index) =>
      index === 0 || createdAtMs > facts.sinceMs - LEAD_MS
        ? revisionLane(member, revisions.slice(index), facts)
        : [],
    );
};

/** The paths in `fieldsV1`, whose keys are `f:NAME`, or `k:` with the keys of an item of a list. */
const pathsIn = (node: unknown, path = ''): readonly string[] => {
  const children = Object.entries(isRecord(node) ? node : {}).filter(([key]) => key !== '.');
  if (children.length === 0) return [path.slice(1)];
  return children.flatMap(([key, child]) =>
    pathsIn(
      child,
      path +
        (key.startsWith('f:') ? `.${key.slice(2)}` : `[${key.slice(2).replace(/[{}"]/g, '')}]`),
    ),
  );
};

/** Of what Kubernetes writes itself, only a new number of replicas is a change. */
const isBookkeeping = (entry: unknown): boolean =>
  textAt(entry, 'subresource') === 'status' ||
  (textAt(entry, 'subresource') !== 'scale' &&
    /^kube-(?:controller-manager|scheduler)$/.test(textAt(entry, 'manager')));

/** A manager has one time for all its fields, so only a short list says what it has changed. */
const writesOf = (raw: KubeObject) => {
  const entries = listAt(raw, 'metadata', 'managedFields').filter(
    (entry) => !isBookkeeping(entry) && (raw.kind !== 'Pod' || isByTool(entry)),
  );
  return entries.flatMap((entry) => {
    const atMs = timeAt(entry, 'time');
    if (atMs === null) return [];
    const paths = pathsIn(at(entry, 'fieldsV1'));
    const isCreation = atMs - createdMsOf(raw) <= 1_000;
    const fields = paths.length <= MAX.fields ? ` (owns ${paths.join(', ')})` : '';
    const text = isCreation ? `created ${keyOf(raw)}` : `updated ${keyOf(raw)}${fields}`;
    return [{ atMs, manager: textAt(entry, 'manager'), object: keyOf(raw), isCreation, text }];
  });
};

const writeLines = (facts: CaseFacts): readonly LaneLine[] => {
  const writes = ofKind(facts, ...facts.objects.keys().filter((kind) => !UNWRITTEN.test(kind)))
    .filter(
      (raw) =>
        raw.metadata.name !== 'kube-root-ca.crt' && controllerOf(raw)?.kind !== CRON_JOBS.kind,
    )
    .flatMap(writesOf)
    .sort((a, b) => b.atMs - a.atMs);
  const deploys = Map.groupBy(
    writes,
    (each) => `${each.manager} ${Math.floor(each.atMs / DEPLOY_MS)}`,
  );
  return [...deploys.values()].slice(0, MAX.writes).flatMap((same) =>
    same.slice(0, 1).map(({ object, manager, atMs }) => ({
      object,
      text: `At ${agoText(atMs, facts.nowMs)}, ${redact(manager)} ${same.map(({ text }) => text).join(', ')}`,
    })),
  );
};

const entryTexts = (key: string, value: string): readonly string[] => {
  const shown = shownValue(`data.${key}`, value);
  if (shown === undefined) return [`${key} is ${HIDDEN}`];
  const settings = shown
    .replace(/^[ \t]*(?:(?:#|\/\/|;).*)?(?:\n|$)/gm, '')
    .replace(/[ \t]+/g, ' ');
  const verb = shown === value ? 'is' : 'has a credential; its plain settings are';
  return (settings.trim().match(/.{1,600}/gs) ?? [''])
    .slice(0, MAX.chunks)
    .map((chunk, index) => `${key} ${index === 0 ? verb : 'goes on'} ${quoted(chunk)}`);
};

/** Earlier values are only in the operator's Secret, so these are the present ones, the changed keys first. */
const configMapLanes = (facts: CaseFacts): readonly Lane[] => {
  if (withholdsShared(facts)) return [];
  const users = nearest(facts.members).map((each) => ({ ...each, maps: configMapsUsedBy(each) }));
  return ofKind(facts, 'ConfigMap').flatMap((raw): readonly Lane[] => {
    const { name } = raw.metadata;
    const user = users.find(({ maps }) => maps.includes(name));
    if (user === undefined) return [];
    const rows = (facts.incident?.status?.changes ?? []).filter(
      (row) => row.kind === raw.kind && row.name === name,
    );
    const isChanged =
      rows.length > 0 ||
      writesOf(raw).some(({ atMs, isCreation }) => !isCreation && atMs > facts.sinceMs - LEAD_MS);
    const isNamed = (key: string) =>
      Number(rows.some(({ fields }) => fields.includes(`data.${key}`)));
    const lines = Object.entries(textsAt(raw, 'data'))
      .sort(([a, first], [b, second]) => isNamed(b) - isNamed(a) || first.length - second.length)
      .slice(0, MAX.keys)
      .flatMap(([key, value]) => entryTexts(key, value))
      .map((text) => ({ object: keyOf(raw), text }));
    return [
      isChanged
        ? { kind: 'Change', weight: user.weight, lines }
        : { kind: 'Workload', weight: user.weight / 6, lines },
    ];
  });
};

export const changeLanes = (facts: CaseFacts): readonly Lane[] => [
  { kind: 'Change', weight: 4, lines: recordedLines(facts) },
  { kind: 'Change', weight: 3, lines: writeLines(facts) },
  ...nearest(facts.members).flatMap((member) => revisionLanes(member, facts)),
  ...configMapLanes(facts),
];

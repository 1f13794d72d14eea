// SPDX-License-Identifier: Apache-2.0
/** Describes the edit that raises a limit, for whoever owns the field. Pure. */
import { MAX_LIMIT_WARNING, type ReachedLimit } from '../../../../api/reached-limit.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';
import { applyingRelease, HELM_CONFLICT } from '../../../../kubernetes/objects/helm-fields.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../../../kubernetes/objects/replica-owner.ts';
import { whyStateful } from '../../../safety/pod-data.ts';

export interface LimitEdit extends Pick<ReachedLimit, 'type' | 'field' | 'container' | 'warning'> {
  /** What shows that the limit is reached, as a clause. */
  readonly observed: string;
  readonly current: string | number;
  readonly proposed: string | number;
  /** A clause to add, such as a condition. */
  readonly note?: string;
  /** Why the edit must not be made as things are, as a clause. */
  readonly obstacle?: string | null | undefined;
}

/** Names who would undo a write to a field of `spec`. */
export const ownerOf = (object: unknown, field: string) => {
  const [controller, tool] = [controllerOf(object), gitToolOf(object, field)];
  if (controller === null)
    return tool === null ? undefined : { name: tool, place: `in Git, which ${tool} applies` };
  const name = `${controller.kind} ${controller.name}`;
  return { name, place: `through ${name}, which controls it` };
};

/** Names through whom a user changes a field. Homeostat itself may write Helm's, because it hands them back. */
export const editorOf = (object: unknown, field: string): ReturnType<typeof ownerOf> => {
  const release = applyingRelease(object, field);
  const place = `in the values of Helm release ${release?.name} (${HELM_CONFLICT})`;
  return ownerOf(object, field) ?? (release && { name: 'Helm', place });
};

export const reachedLimit = (
  { kind, name, namespace }: Pick<WorkloadRef, 'kind' | 'name' | 'namespace'>,
  owner: ReturnType<typeof ownerOf>,
  { observed, current, proposed, note, obstacle, warning, ...edit }: LimitEdit,
  { type, body }: { readonly type: 'merge' | 'strategic' | 'json'; readonly body: unknown },
): ReachedLimit => {
  const patch = JSON.stringify(body);
  const holder = `${edit.container ? `container ${edit.container} of ` : ''}${kind} ${name}`;
  const advice = `raise \`${edit.field}\` of ${holder} from ${current} to ${proposed} ${owner?.place ?? 'in its manifest'}`;
  const command = `kubectl patch ${kind.toLowerCase()}/${shellQuoted(name)} -n ${namespace} --type=${type} -p ${shellQuoted(patch)}`;
  const caution = (obstacle || warning)?.slice(0, MAX_LIMIT_WARNING);
  const text = obstacle
    ? `, but do not raise \`${edit.field}\` of ${holder} yet: ${caution}`
    : `: ${[advice, note, caution].filter(Boolean).join('; ')}`;
  return {
    ...edit,
    kind,
    name,
    current: String(current),
    proposed: String(proposed),
    message: `${observed}${text}`,
    ...(caution && { warning: caution }),
    patch,
    ...(owner ? { owner: owner.name } : !obstacle && { command }),
  };
};

/** Finds a container of any kind in a pod or a pod template. */
export const containerIn = (pod: unknown, name: string) => {
  for (const list of ['containers', 'initContainers'] as const) {
    const all = listAt(pod, 'spec', list);
    const index = all.findIndex((each) => textAt(each, 'name') === name);
    if (index >= 0) return { list, pointer: `/spec/${list}/${index}`, spec: all[index] };
  }
  return undefined;
};

export const templateOf = (workload: unknown): unknown => at(workload, 'spec', 'template');

const nested = (paths: readonly (readonly string[])[], value: unknown): unknown =>
  paths[0]?.length === 0
    ? value
    : Object.fromEntries(
        [...Map.groupBy(paths, ([key]) => key)].map(([key, below]) => [
          key,
          nested(
            below.map((path) => path.slice(1)),
            value,
          ),
        ]),
      );

/** Builds the JSON patch that sets fields of a container, and adds the parents that it lacks. */
export const settingFields = (
  { pointer, spec }: { readonly pointer: string; readonly spec: unknown },
  fields: readonly string[],
  value: unknown,
) => {
  const firstMissing = (path: readonly string[]): number =>
    path.findIndex((_, last) => at(spec, ...path.slice(0, last + 1)) === undefined) + 1 ||
    path.length;
  const paths = fields.map((field) => field.split('.'));
  return [
    { op: 'test', path: `${pointer}/name`, value: textAt(spec, 'name') },
    ...[...Map.groupBy(paths, (path) => path.slice(0, firstMissing(path)).join('/'))].map(
      ([path, same]) => ({
        op: 'add',
        path: `${pointer}/${path}`,
        value: nested(
          same.map((each) => each.slice(firstMissing(each))),
          value,
        ),
      }),
    ),
  ];
};

/** Says what an edit of the pod template does to the running pods. */
export const rolloutWarning = (workload: unknown, pods: readonly PodFacts[]): string => {
  const strategy = at(workload, 'spec', 'strategy') ?? at(workload, 'spec', 'updateStrategy');
  const type = textAt(strategy, 'type');
  if (
    type === 'OnDelete' ||
    at(workload, 'spec', 'paused') ||
    at(strategy, 'rollingUpdate', 'partition')
  )
    return 'the edit does not reach all pods while updates are paused, partitioned or `OnDelete`';
  const effect = `the edit ${type === 'Recreate' ? 'stops all pods at once' : 'replaces every pod'}`;
  return pods.some(whyStateful)
    ? `${effect}, and they may hold data: a database needs its quorum, and a handover of its primary`
    : effect;
};

const INJECTED = {
  name: 'unknown',
  place: 'where that container is defined, since the pod template does not have it',
};

/** @param others further fields that get the same value */
export const containerLimit = (
  ref: WorkloadRef,
  workload: unknown,
  edit: LimitEdit & { readonly container: string },
  others: readonly string[] = [],
): ReachedLimit => {
  const inTemplate = containerIn(templateOf(workload), edit.container);
  const owner = inTemplate ? editorOf(workload, 'template') : INJECTED;
  const fields = [edit.field, ...others];
  // Custom resources take no strategic merge patch.
  if (inTemplate && ref.apiVersion !== 'apps/v1') {
    const place = { ...inTemplate, pointer: `/spec/template${inTemplate.pointer}` };
    const body = settingFields(place, fields, edit.proposed);
    return reachedLimit(ref, owner, edit, { type: 'json', body });
  }
  const paths = fields.map((field) => field.split('.'));
  const container = { name: edit.container, ...Object(nested(paths, edit.proposed)) };
  const body = {
    spec: { template: { spec: { [inTemplate?.list ?? 'containers']: [container] } } },
  };
  return reachedLimit(ref, owner, edit, { type: 'strategic', body });
};

// SPDX-License-Identifier: Apache-2.0
/**
 * Builds a `ReachedLimit`: the message, the patch and the kubectl command that raise a limit by hand. If a controller, a
 * GitOps tool or Helm owns the field, the message names the place to edit instead, and there is no command.
 */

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

interface FieldOwner {
  readonly name: string;
  /** Where to make the edit instead, as a phrase. */
  readonly place: string;
}

/** Names the controller or GitOps tool that would undo a write to a field of `spec`. */
export const ownerOf = (object: unknown, field: string): FieldOwner | undefined => {
  const controller = controllerOf(object);
  const tool = gitToolOf(object, field);
  if (controller === null)
    return tool === null ? undefined : { name: tool, place: `in Git, which ${tool} applies` };
  const name = `${controller.kind} ${controller.name}`;
  return { name, place: `through ${name}, which controls it` };
};

/**
 * Like `ownerOf`, but for an edit by a user, so Helm counts too: after an edit with kubectl, Helm's next upgrade would
 * fail with a conflict. `ownerOf` leaves Helm out, because Homeostat hands the fields that it writes back to Helm.
 */
export const editorOf = (object: unknown, field: string): FieldOwner | undefined => {
  const release = applyingRelease(object, field);
  const place = `in the values of Helm release ${release?.name} (${HELM_CONFLICT})`;
  return ownerOf(object, field) ?? (release && { name: 'Helm', place });
};

/** Words an edit of any object. It has a command only if nothing else owns the field, and no obstacle is in the way. */
export const reachedLimit = (
  { kind, name, namespace }: Pick<WorkloadRef, 'kind' | 'name' | 'namespace'>,
  owner: FieldOwner | undefined,
  { observed, current, proposed, note, obstacle, warning, ...edit }: LimitEdit,
  { type, body }: { readonly type: 'merge' | 'strategic' | 'json'; readonly body: unknown },
): ReachedLimit => {
  const patch = JSON.stringify(body);
  const target = `${edit.container ? `container ${edit.container} of ` : ''}${kind} ${name}`;
  const advice = `raise \`${edit.field}\` of ${target} from ${current} to ${proposed} ${owner?.place ?? 'in its manifest'}`;
  const command = `kubectl patch ${kind.toLowerCase()}/${shellQuoted(name)} -n ${namespace} --type=${type} -p ${shellQuoted(patch)}`;
  const caution = (obstacle || warning)?.slice(0, MAX_LIMIT_WARNING);
  const text = obstacle
    ? `, but do not raise \`${edit.field}\` of ${target} yet: ${caution}`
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
    ...(owner && { owner: owner.name }),
    ...(!owner && !obstacle && { command }),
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

type Path = readonly string[];

/** Builds an object that has `value` at each path. The paths `a.b` and `a.c` give `{ a: { b: value, c: value } }`. */
const nested = (paths: readonly Path[], value: unknown): unknown => {
  // The path is used up, so this is the place of the value.
  if (paths[0]?.length === 0) return value;
  const byFirstKey = Map.groupBy(paths, ([key]) => key);
  const entries = [...byFirstKey].map(([key, group]) => {
    const subpaths = group.map((path) => path.slice(1));
    return [key, nested(subpaths, value)];
  });
  return Object.fromEntries(entries);
};

/** Builds the JSON patch that sets fields of a container, and adds the parents that it lacks. */
export const settingFields = (
  { pointer, spec }: { readonly pointer: string; readonly spec: unknown },
  fields: readonly string[],
  value: unknown,
) => {
  // An `add` needs its parent to exist, so it is made at the first key of the path that the container lacks.
  const depthOfAdd = (path: Path): number => {
    const missing = path.findIndex(
      (_, index) => at(spec, ...path.slice(0, index + 1)) === undefined,
    );
    return missing < 0 ? path.length : missing + 1;
  };
  const paths = fields.map((field) => field.split('.'));
  // Fields that lack the same parent share one `add`, since a second one would overwrite the first.
  const byPlace = Map.groupBy(paths, (path) => path.slice(0, depthOfAdd(path)).join('/'));
  const additions = [...byPlace].map(([place, group]) => {
    const subpaths = group.map((path) => path.slice(depthOfAdd(path)));
    return { op: 'add', path: `${pointer}/${place}`, value: nested(subpaths, value) };
  });
  // The pointer finds the container by its index. The `test` makes the patch fail if another container is there by now.
  return [{ op: 'test', path: `${pointer}/name`, value: textAt(spec, 'name') }, ...additions];
};

/** Says what an edit of the pod template does to the running pods. */
export const rolloutWarning = (workload: unknown, pods: readonly PodFacts[]): string => {
  const strategy = at(workload, 'spec', 'strategy') ?? at(workload, 'spec', 'updateStrategy');
  const type = textAt(strategy, 'type');
  const isPaused = at(workload, 'spec', 'paused');
  const isPartitioned = at(strategy, 'rollingUpdate', 'partition');
  if (type === 'OnDelete' || isPaused || isPartitioned)
    return 'the edit does not reach all pods while updates are paused, partitioned or `OnDelete`';
  const effect = `the edit ${type === 'Recreate' ? 'stops all pods at once' : 'replaces every pod'}`;
  return pods.some(whyStateful)
    ? `${effect}, and they may hold data: a database needs its quorum, and a handover of its primary`
    : effect;
};

/** Stands for whatever has added a container to the pods, such as the webhook of a service mesh. */
const INJECTED_CONTAINER_OWNER = {
  name: 'unknown',
  place: 'where that container is defined, since the pod template does not have it',
};

/**
 * Builds the `ReachedLimit` for a field of a container in a workload's pod template.
 * @param otherFields further fields that get the same value
 */
export const containerLimit = (
  ref: WorkloadRef,
  workload: unknown,
  edit: LimitEdit & { readonly container: string },
  otherFields: readonly string[] = [],
): ReachedLimit => {
  const inTemplate = containerIn(templateOf(workload), edit.container);
  const owner = inTemplate ? editorOf(workload, 'template') : INJECTED_CONTAINER_OWNER;
  const fields = [edit.field, ...otherFields];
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

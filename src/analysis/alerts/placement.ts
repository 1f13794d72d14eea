// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the workload that an alert is about. Labels are untrusted: they match only in the alert's namespace.
 *
 * Prometheus adds the `pod` and `service` of the target to every series, and most rules keep them. On the series of an
 * exporter such as kube-state-metrics they say who reported, and not what is wrong.
 */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { AlertObject } from '../../base/domain/evidence/alert.ts';
import { type Alert, backendLabelOf } from '../../base/domain/telemetry/polled.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { RouteTable } from '../proxies/route-table.ts';
import { WORKLOAD_KINDS } from '../signals/services.ts';
import { ClaimMounts } from './claim-mounts.ts';

export interface Owner {
  readonly workload: WorkloadRef;
  readonly podUid?: string;
  readonly object?: AlertObject;
  /** The container of that pod that the alert is about. */
  readonly container?: string;
}

interface Placement {
  /**
   * How the owners were found.
   * - `Object`: the alert names them, or an object that the API server shows to be theirs.
   * - `Series`: it is on their own series. `Reporter`: the same, but a label names something else, such as a queue.
   * - `Exporter`: it is on the series of a program that reports on others.
   * - `Guess`: only by the name of an object. Without an owner, it may be about any workload of the namespace.
   * - `Unresolved`: its pod or Service leads to no workload. `Gone`: its pod has been deleted.
   * - `Route`: it comes from another namespace, so only its `backend` means something here.
   */
  readonly basis:
    | 'Object'
    | 'Series'
    | 'Reporter'
    | 'Exporter'
    | 'Guess'
    | 'Unresolved'
    | 'Gone'
    | 'Route';
  readonly owners: readonly Owner[];
  /** What its labels name, whoever owns that. */
  readonly object?: AlertObject;
}

export interface PlacedAlert extends Alert, Placement {
  /** On a proxy's series: the workload behind the route. */
  readonly backend?: Owner | undefined;
}

export const CLAIM = 'PersistentVolumeClaim';

/** Labels that name a workload in kube-state-metrics and the common recording rules. */
const KINDS_OF_LABEL: readonly (readonly [label: string, kinds: readonly string[]])[] = [
  ...WORKLOAD_KINDS.map((kind) => [kind.toLowerCase(), [kind]] as const),
  ['workload', WORKLOAD_KINDS],
];

/** Other objects that alerts are about, each with the workload's name in its own, as such objects are usually named. */
const NAMES_OF_KIND: Readonly<Record<string, RegExp>> = {
  // A StatefulSet's claims are named after its template and its pod.
  [CLAIM]: /^(?:[^-]+-(?=.+-\d+$))?(.+?)(?:-\d+|-pvc|-data)?$/,
  HorizontalPodAutoscaler: /^(?:keda-hpa-)?(.+?)(?:-hpa)?$/,
  PodDisruptionBudget: /^(.+?)(?:-pdb)?$/,
  ReplicaSet: /^(.+)-\w+$/,
};

/** On their series, `pod` is the pod that was measured. */
const KUBERNETES_EXPORTERS = /kube-state-metrics|kubelet|cadvisor/;
/** Programs that report on other objects than themselves. */
const EXPORTER = /kube-state-metrics|kubelet|cadvisor|exporter|pushgateway/;
/** Labels with which brokers, probers, proxies and controllers say what they report on. */
const SUBJECT_LABEL =
  /^(?:(?:queue|topic|consumer|consumer_?group|group|subscription|stream)(?:_name|_id)?|target|ingress|backend|upstream|job_name|cronjob|scaledObject|exported_(?:job|instance|namespace|service))$/;
/** These may equal the name of a workload by chance. */
const ROUTING_LABEL =
  /^(?:alertname|namespace|severity|team|cluster|job|service|container|endpoint|app|release|app_kubernetes_io_\w+)$/;
/** What Kubernetes adds to the name of a workload to name a pod. */
const POD_SUFFIXES = [/-\w+$/, /-\w+-\w+$/];

/** A label is free text, and this name gets into messages and into the variables of a Job. */
const objectOf = (kind: string, name: string): AlertObject => ({
  kind,
  name: /^[-.@\w]+$/.test(name) ? name : '(invalid name)',
});

class AlertLabels {
  readonly #labels: Alert['labels'];
  readonly #namespace: string;
  readonly #use: Use;

  constructor({ labels }: Alert, namespace: string, use: Use) {
    this.#labels = labels;
    this.#namespace = namespace;
    this.#use = use;
  }

  place(): Placement {
    const { pod, service, persistentvolumeclaim: claim } = this.#labels;
    const mounted = claim === undefined ? undefined : this.#ofClaim(claim);
    if (mounted) return mounted;
    for (const [label, kinds] of KINDS_OF_LABEL) {
      const name = this.#labels[label];
      if (name === undefined) continue;
      const workload = this.#named(name, kinds);
      const owners = this.#owners(workload);
      if (claim !== undefined) return { basis: 'Guess', owners, object: objectOf(CLAIM, claim) };
      const basis = owners[0]?.podUid && this.#namesExporter ? 'Exporter' : 'Object';
      return { basis, owners, object: objectOf(workload?.kind ?? label, name) };
    }
    const workload = pod === undefined ? this.#behind(service) : this.#ofPod(this.#podUid);
    return workload === null
      ? (this.#ofOtherObject() ?? this.#unresolved())
      : this.#ofSender(workload);
  }

  backend(): Owner | undefined {
    const { ingress, exported_service, exported_namespace = this.#namespace } = this.#labels;
    const { namespace, name = '' } = this.#use(RouteTable).named(
      this.#canary ?? backendLabelOf(this.#labels) ?? '',
    ) ?? {
      // ingress-nginx names the Service itself.
      namespace: exported_namespace,
      name: this.#canary ? '' : ingress && exported_service,
    };
    const workload = namespace === this.#namespace ? this.#behind(name) : null;
    return workload ? { workload, object: objectOf('Service', name) } : undefined;
  }

  /** ingress-nginx counts the requests of a canary under the main Service. */
  get #canary(): string | undefined {
    const { ingress, canary } = this.#labels;
    return ingress && canary && canary !== '-' ? canary : undefined;
  }

  #ofClaim(name: string): Placement | undefined {
    const [object, named] = [objectOf(CLAIM, name), this.#podUid];
    const owners = this.#use(ClaimMounts)
      .podsOf(this.#namespace, name)
      .toSorted((a, b) => Number(b === named) - Number(a === named))
      .flatMap((podUid) => {
        const workload = this.#ofPod(podUid);
        return workload ? { workload, podUid, object } : [];
      });
    return owners.length > 0 ? { basis: 'Object', owners, object } : undefined;
  }

  /** @param workload that of `pod`, or else of `service` */
  #ofSender(workload: WorkloadRef): Placement {
    const { pod, job = '', service, ingress, exported_pod, exported_service } = this.#labels;
    const found = { owners: this.#owners(workload), object: this.#podOrService };
    if (this.#namesExporter) return this.#ofOtherObject() ?? { ...found, basis: 'Exporter' };
    const claim = this.#labels['persistentvolumeclaim'];
    if (claim !== undefined) return { ...found, basis: 'Guess', object: objectOf(CLAIM, claim) };
    if (this.#canary) return { ...found, basis: 'Reporter' };
    // On the series of ingress-nginx, a `service` that has not been renamed is the backend.
    const isExported =
      pod === undefined
        ? service === (exported_service ?? (ingress && service))
        : pod === exported_pod;
    if (isExported || KUBERNETES_EXPORTERS.test(job)) return { ...found, basis: 'Object' };
    return { ...found, basis: this.#namesMoreThan(workload) ? 'Reporter' : 'Series' };
  }

  #namesMoreThan({ name }: WorkloadRef): boolean {
    const labels = Object.entries(this.#labels).filter(([label]) => !ROUTING_LABEL.test(label));
    const subjects = labels.filter(([label]) => SUBJECT_LABEL.test(label));
    if (subjects.some(([, value]) => value === name)) return false;
    return (
      subjects.length > 0 ||
      EXPORTER.test(name) ||
      backendLabelOf(this.#labels) !== undefined ||
      labels.some(([, value]) => value !== name && this.#named(value) !== null)
    );
  }

  /** `job` or `service` tells a series of the exporter from one that Kubernetes has about its pod. */
  get #namesExporter(): boolean {
    const { pod, service = '', job = '' } = this.#labels;
    const exporter = EXPORTER.exec(pod ?? service)?.[0];
    return exporter !== undefined && [job, service].some((each) => each.includes(exporter));
  }

  get #podOrService(): AlertObject {
    const { pod, service = '' } = this.#labels;
    return pod === undefined ? objectOf('Service', service) : objectOf('Pod', pod);
  }

  get #podUid(): string | null {
    const podName = this.#labels['pod'] ?? '';
    return this.#use(PodDirectory).podUid({ namespace: this.#namespace, podName });
  }

  #ofOtherObject(): Placement | undefined {
    for (const [kind, pattern] of Object.entries(NAMES_OF_KIND)) {
      const name = this.#labels[kind.toLowerCase()];
      if (name === undefined) continue;
      const workload = this.#named(name) ?? this.#named(pattern.exec(name)?.[1] ?? '');
      // Kubernetes itself names a ReplicaSet after its owner.
      const basis = workload && kind === 'ReplicaSet' ? 'Object' : 'Guess';
      return { basis, owners: workload ? [{ workload }] : [], object: objectOf(kind, name) };
    }
    return undefined;
  }

  /** Neither `pod` nor `service` leads to a workload. */
  #unresolved(): Placement {
    const { pod, service } = this.#labels;
    const found = { owners: [], object: this.#podOrService };
    if (pod !== undefined && this.#isFormerPod(pod)) return { ...found, basis: 'Gone' };
    if ((pod ?? service) === undefined || this.#namesExporter)
      return { basis: 'Guess', owners: [] };
    return { ...found, basis: 'Unresolved' };
  }

  /** A deleted pod's alert keeps firing for minutes, and does not apply to its replacement. */
  #isFormerPod(podName: string): boolean {
    return (
      this.#use(PodDirectory).hasHad({ namespace: this.#namespace, podName }) ||
      this.#behind(this.#labels['service']) !== null ||
      POD_SUFFIXES.some((suffix) => this.#named(podName.replace(suffix, '')) !== null)
    );
  }

  #owners(workload: WorkloadRef | null): readonly Owner[] {
    if (workload === null) return [];
    const podUid = this.#podUid;
    return podUid !== null && this.#ofPod(podUid)?.uid === workload.uid
      ? [{ workload, podUid, object: this.#podOrService, ...this.#containerIn(podUid) }]
      : [{ workload }];
  }

  /** On a pod's own series, `container` is the one that was scraped, which may only export the metrics of another. */
  #containerIn(podUid: string): Pick<Owner, 'container'> {
    const { container = '', job } = this.#labels;
    const isScraped = job !== undefined && !KUBERNETES_EXPORTERS.test(job);
    const exists = this.#use(PodDirectory)
      .containersOf(podUid)
      .some(({ ref }) => ref.container === container);
    return exists && !(isScraped && /exporter|metrics/.test(container)) ? { container } : {};
  }

  #ofPod(podUid: string | null | undefined): WorkloadRef | null {
    return this.#use(PodDirectory).containersOf(podUid ?? '')[0]?.ref.workload ?? null;
  }

  #named(name: string, kinds: readonly string[] = WORKLOAD_KINDS): WorkloadRef | null {
    const [pods, namespace] = [this.#use(PodDirectory), this.#namespace];
    return this.#ofPod(kinds.flatMap((kind) => pods.podsOf({ namespace, kind, name }))[0]);
  }

  #behind(service = ''): WorkloadRef | null {
    return this.#use(GraphStore).workloadOfService(this.#namespace, service);
  }
}

export const placeAlert = (alert: Alert, namespace: string, use: Use): PlacedAlert => {
  const labels = new AlertLabels(alert, namespace, use);
  return { ...alert, ...labels.place(), backend: labels.backend() };
};

/** For the alert of a proxy in another namespace, whose `pod` and `service` mean nothing in this one. */
export const placeProxyAlert = (alert: Alert, namespace: string, use: Use): PlacedAlert => {
  const backend = new AlertLabels(alert, namespace, use).backend();
  return {
    ...alert,
    basis: 'Route',
    owners: [],
    backend,
    ...(backend?.object && { object: backend.object }),
  };
};

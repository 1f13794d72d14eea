// SPDX-License-Identifier: Apache-2.0
/** Joins what the analysis and the poller know about sources that are not heard, and has the leader report them. */
import type { Clock } from '../base/domain/runtime/clock.ts';
import {
  admittingValue,
  namespaceOfSource,
  type SendersStatus,
  UnheardTable,
} from '../base/domain/telemetry/unheard.ts';
import type { Log } from '../base/instrumentation/log.ts';
import { UnheardNotifications, type UnheardPorts } from '../control/notifications/unheard.ts';
import { leaseOrigin } from '../kubernetes/client/lease/lease-origin.ts';
import { configMapStore, unheardName } from './checkpoint/config-maps.ts';
import type { ClusterAccess } from './cluster-access.ts';
import type { Config } from './config.ts';
import type { Notifications } from './notifications.ts';
import type { PollingHost } from './threads/polling-host.ts';
import type { TelemetryThreads } from './threads/telemetry-threads.ts';

interface Parts {
  readonly config: Config;
  readonly log: Log;
  readonly telemetry: Pick<TelemetryThreads, 'analysis'>;
  readonly polling: Pick<PollingHost, 'status'>;
  readonly notifications: Pick<Notifications, 'notifier'>;
}

/** Without the checkpoint the operator may write no ConfigMap, so a restart forgets what was sent. */
const recordOf = (
  { namespace, leaseName, podName, checkpointInterval }: Config,
  { transport, election }: ClusterAccess,
): UnheardPorts['record'] => {
  if (checkpointInterval === 0) return { read: async () => '', write: async () => {} };
  const origin = () =>
    leaseOrigin({ transport, namespace, name: leaseName, runsInPod: podName !== '' });
  const store = configMapStore({ transport, namespace, leaseName, origin });
  const name = unheardName(leaseName);
  return {
    read: async () => String((await store.read(name, election.fence().signal)) ?? ''),
    write: (text) => store.write(name, Buffer.from(text), election.fence()),
  };
};

export class Unheard {
  readonly #parts: Parts;
  readonly #access: ClusterAccess;
  readonly #clock: Clock;
  /** A poll that fails names no exporter, so they are remembered. */
  readonly #polled = new UnheardTable();
  #status: SendersStatus = { unheard: [], hasUnattributed: false };
  #notifications: UnheardNotifications | undefined;
  #sending: Promise<void> | undefined;

  constructor(parts: Parts, access: ClusterAccess, clock: Clock) {
    this.#parts = parts;
    this.#access = access;
    this.#clock = clock;
  }

  get status(): SendersStatus {
    return this.#status;
  }

  /** To be called about once a second. */
  round(): void {
    const { config, telemetry, polling } = this.#parts;
    const { prometheus, alertmanager } = polling.status;
    const nowMs = this.#clock.wallMs();
    const exporters = [...(prometheus?.sources ?? []), alertmanager];
    const polled = exporters.flatMap((each) => each?.untrusted ?? []);
    for (const name of polled)
      if (this.#exists(name)) this.#polled.note({ name, dropped: 0 }, nowMs);
    const { unheard, hasUnattributed } = telemetry.analysis.status().senders;
    const sent = unheard.filter((each) => this.#exists(namespaceOfSource(each)));
    const byName = new Map([...this.#polled.list(nowMs), ...sent].map((each) => [each.name, each]));
    const entries = {
      'otlp.trustedSenders': config.otlpTrustedSenders,
      'prometheus.trustedNamespaces': config.prometheusTrustedNamespaces,
    };
    this.#status = {
      unheard: [...byName.values()].map((each) => ({
        ...each,
        entries: [...new Set(entries[admittingValue(each)])],
      })),
      hasUnattributed,
    };
    this.#notify();
  }

  /** A label can hold any text. With `watchNamespaces` the other namespaces are unknown. */
  #exists(namespace: string): boolean {
    return (
      this.#parts.config.watchNamespaces.length > 0 ||
      this.#access.watches.allNamespaces().some(({ name }) => name === namespace)
    );
  }

  #notify(): void {
    const { config, log, notifications } = this.#parts;
    const { notifier } = notifications;
    if (notifier === undefined || !this.#access.election.mayWrite()) {
      this.#notifications = undefined;
      return;
    }
    this.#notifications ??= new UnheardNotifications({
      clock: this.#clock,
      notifier,
      record: recordOf(config, this.#access),
      operator: { kind: 'Deployment', namespace: config.namespace, name: config.leaseName },
    });
    this.#sending ??= this.#notifications
      .round(this.#status.unheard)
      .catch((error: unknown) =>
        log.warn('cannot notify of sources that are not heard', { error: String(error) }),
      )
      .finally(() => {
        this.#sending = undefined;
      });
  }
}

// SPDX-License-Identifier: Apache-2.0
/** Turns the reports of proxies into request metrics of the pods behind them, unless those have a better source. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { countForCallees } from '../polled/callee-counts.ts';
import { PolledStore } from '../polled/polled-store.ts';
import { sharesOfPods } from '../polled/service-requests.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { BAD_GATEWAY, backendOf, isUnanswered } from './backend.ts';
import { type Counted, countOf, type Report, STATUS } from './report.ts';

const OK = 200;

const untimed = (status: number, count: number): Counted => ({
  status,
  distribution: { count, sum: null, min: null, max: null, buckets: null },
});

/** Without the failures that are the proxy's. */
const ofBackend = (report: Report): Report =>
  report.proxy.isSuspect
    ? { ...report, counted: report.counted.filter(({ status }) => !isUnanswered(status)) }
    : report;

export class Attribution {
  readonly #use: Use;

  constructor(use: Use) {
    this.#use = use;
  }

  /** @param reports all with the same `via` */
  attribute(reports: readonly Report[], nowMs: UnixMs): readonly MetricPoint[] {
    const exports = Map.groupBy(
      reports.filter(({ reporterUid }) => reporterUid),
      ({ reporterUid, toMs }) => `${reporterUid} ${toMs}`,
    );
    const ofPods = [
      ...reports.filter(({ podUid }) => podUid).map(ofBackend),
      ...[...exports.values()].map(ofProxy),
    ];
    const pods = this.#use(PodDirectory);
    const byWorkload = Map.groupBy(
      ofPods,
      ({ podUid = '' }) => pods.containersOf(podUid)[0]?.ref.workload?.uid,
    );
    return [
      ...reports.flatMap((each) => (each.podUid ? [] : this.#ofService(each, nowMs))),
      ...[...byWorkload].flatMap(([uid, own]) => (uid ? this.#ofPods(uid, own, nowMs) : [])),
    ];
  }

  #ofPods(workloadUid: string, reports: readonly Report[], nowMs: UnixMs): readonly MetricPoint[] {
    // Counts by pod replace equal shares.
    const isCounted = this.#use(RequestLedger).hasSource(
      workloadUid,
      ({ isOfProxy, isShare }) => !isOfProxy && !isShare,
      nowMs,
    );
    return isCounted
      ? []
      : reports.flatMap((each) => this.#points(each, { podUid: each.podUid ?? '' }));
  }

  #ofService(report: Report, nowMs: UnixMs): readonly MetricPoint[] {
    const use = this.#use;
    const claim = { namespace: report.service.namespace, serviceName: report.service.name };
    // If the proxy can have no Incident, its victims must: they see requests without a response.
    const points = this.#points(report.proxy.isWatched ? ofBackend(report) : report, claim);
    for (const point of points) use(PolledStore).ingressFailures.take(point);
    const { workload, pods } = backendOf(report.service, use);
    // Between the old and the new pods of a Recreate, nothing has failed.
    if (workload === null || pods.length === 0) return [];
    countForCallees(points, use, nowMs, report.isSplit);
    // A new pod has not reported yet, but those before it show that it will.
    const isCounted = use(RequestLedger).hasSource(
      workload.uid,
      ({ via }) => via !== report.via,
      nowMs,
    );
    return report.isSplit && !isCounted
      ? sharesOfPods(this.#points(ofBackend(report), claim), use, nowMs)
      : [];
  }

  #points(
    { via, sender, fromMs, toMs, counted, polledBackend }: Report,
    subject: IdentityClaim,
  ): readonly MetricPoint[] {
    const claim = { ...subject, polled: via };
    return (counted.length > 0 ? counted : [untimed(OK, 0)]).map(({ status, distribution }) => ({
      kind: 'distribution',
      fromMs,
      timeMs: toMs,
      distribution,
      series: {
        claim,
        via,
        sender,
        instance: '',
        scope: 'service',
        quantity: 'http.server.request.duration',
        attributes: Number.isNaN(status) ? [] : [[STATUS, String(status)]],
        isOfProxy: true,
        ...(subject.serviceName && polledBackend && { polledBackend }),
      },
    }));
  }
}

/** The requests of a proxy's own pod in one export. They fail only while it is a suspect. */
const ofProxy = (reports: readonly Report[]): Report => {
  const first = reports[0] as Report;
  const all = reports.flatMap(({ counted }) => counted);
  const failed = first.proxy.isSuspect ? countOf(all, isUnanswered) : 0;
  const counted = [untimed(OK, countOf(all) - failed), untimed(BAD_GATEWAY, failed)];
  return { ...first, podUid: first.reporterUid ?? '', sender: '', counted };
};

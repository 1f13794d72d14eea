// SPDX-License-Identifier: Apache-2.0
// Homeostat on a real node, installed as README.md says and then set to Auto. The first word of a namespace's name
// decides who reports the memory of its containers besides metrics-server, so one cluster stands for three installations.
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { type Message, startReceivers } from '../../bench/heal/receivers.ts';
import { collectorImage } from '../collector/collector-image.ts';
import { nodeCollectorConfig, startNodeCollector } from '../collector/node-collector.ts';
import { cadvisorJob, startPrometheus } from '../prometheus.ts';
import type { RealNodeCluster } from '../real-node/real-node-cluster.ts';
import { startTutorialCluster } from '../tutorial/cluster.ts';

/** No policy covers this namespace. */
export const UNWATCHED = 'unwatched';

/** As often as kube-prometheus-stack scrapes cAdvisor, and the example's Collector asks the kubelet. */
const SAMPLE_SECONDS = 10;

const startCollector = async (cluster: RealNodeCluster): Promise<void> => {
  const folder = join(cluster.dir, 'collector');
  await mkdir(folder);
  const file = join(await nodeCollectorConfig(folder, SAMPLE_SECONDS), 'kubeletstats.yaml');
  const config = parse(await readFile(file, 'utf8'));
  const others = 'not IsMatch(resource.attributes["k8s.namespace.name"], "^collector-")';
  config.processors.filter = { metrics: { metric: [others] } };
  config.service.pipelines.metrics.processors.push('filter');
  await writeFile(file, stringify(config));
  await cluster.importImage(await collectorImage());
  await startNodeCollector(cluster, folder);
};

const targetsFile = ({ dir }: RealNodeCluster): string => join(dir, 'targets.json');

const startScraping = async (cluster: RealNodeCluster) => {
  const own = {
    source_labels: ['namespace'],
    regex: `prometheus-.*|${UNWATCHED}|`,
    action: 'keep',
  };
  const job = { ...(await cadvisorJob(cluster)), metric_relabel_configs: [own] };
  const files = [targetsFile(cluster)];
  const pods = { job_name: 'pods', file_sd_configs: [{ files, refresh_interval: '5s' }] };
  return startPrometheus({
    host: cluster.hostIp,
    config: { global: { scrape_interval: `${SAMPLE_SECONDS}s` }, scrape_configs: [job, pods] },
  });
};

export const startStage = async (images: readonly string[], { hasCollector = true } = {}) => {
  const { cluster, shell } = await startTutorialCluster('near-limit', undefined, { weight: 20 });
  const ending = new AbortController();
  const prometheus = startScraping(cluster);
  const stop = async (): Promise<void> => {
    ending.abort();
    await prometheus.then((started) => started.stop()).finally(() => cluster.stop());
  };
  try {
    const { url } = await prometheus;
    const messages: Message[] = [];
    const notices = await startReceivers(cluster, (each) => messages.push(each), ending.signal);
    const values = join(cluster.dir, 'homeostat-values.yaml');
    await Promise.all([
      shell(`kubectl homeostat setup --no-input --file ${values} --image homeostat --mode Approve \\
          --read-logs --prometheus ${url} --trust-prometheus
        helm install homeostat charts/homeostat -n homeostat-system --wait=legacy -f ${values} \\
          --set 'recommendedPolicy.mode=Auto,recommendedPolicy.excludeNamespaces={${UNWATCHED}},${notices}'`),
      hasCollector && startCollector(cluster),
      ...images.map((image) => cluster.importImage(image)),
    ]);
    /** Replaces the pods that Prometheus scrapes, which are given in the format of its file discovery. */
    const scrape = async (targets: readonly object[]): Promise<void> => {
      const file = targetsFile(cluster);
      await writeFile(`${file}.new`, JSON.stringify(targets));
      await rename(`${file}.new`, file);
    };
    return { cluster, shell, messages, prometheusUrl: url, scrape, stop };
  } catch (error) {
    await stop();
    throw error;
  }
};

export type Stage = Awaited<ReturnType<typeof startStage>>;

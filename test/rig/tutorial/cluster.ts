// SPDX-License-Identifier: Apache-2.0
// The cluster of docs/tutorial.md, with a shell for the page's commands. A real node takes the place of kind, and an
// image with this machine's Node that of `node:26-slim`, because the node cannot pull.
import { mkdir, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { assembleTree } from '../../../tools/image/build-image.ts';
import { packOciArchive } from '../../../tools/image/oci-archive.ts';
import { operatorImage } from '../../../tools/image/operator-image.ts';
import { readTree } from '../../../tools/image/tree.ts';
import { bundlePlugin } from '../../../tools/package/plugin.ts';
import { codeBlocks, ROOT, textOf } from '../../docs/markdown.ts';
import { PATIENCE_MS } from '../../patience.ts';
import { nodeAppImage } from '../images/node-app-image.ts';
import { NoticeReceiver } from '../notice-receiver.ts';
import type { RealNodeCluster, RealNodeOptions } from '../real-node/real-node-cluster.ts';
import { startRealNode } from '../real-node/start-real-node.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { runCommand } from '../toolchain/run-command.ts';

/** The commands of each section of the page that has some, in order. */
export const tutorialSections = (): string[][] =>
  textOf('docs/tutorial.md')
    .split(/^## /m)
    .map((text) => codeBlocks(text).flatMap(({ isRun, body }) => (isRun ? [body] : [])))
    .filter((scripts) => scripts.length > 0);

/** A workload beside the tutorial's, whose container keeps exiting. Not at once: this node has no back-off. */
export const CRASHING_APP = `kubectl create deployment crashing -n tutorial --image=node:26-slim -- \\
  /usr/local/bin/node -e 'console.error("cannot open /etc/app/config.json"); setTimeout(() => process.exit(1), 20000)'`;

/** A running cluster in which nothing is installed yet. */
export interface TutorialCluster {
  readonly cluster: RealNodeCluster;
  /** Runs commands with `kubectl`, `helm` and the plugin, and returns their output. Throws if one fails. */
  shell(script: string, cwd?: string): Promise<string>;
  /** Runs commands of the page in a stand-in for the checkout, which would otherwise keep the values file. */
  follow(script: string): Promise<string>;
  /** Lists the objects of a kind in the tutorial's namespace. */
  list<Item>(kind: string): Promise<readonly Item[]>;
  /** Starts a stand-in for Slack on this machine, and creates the Secret `homeostat-notices` that names it. */
  startSlack(): Promise<NoticeReceiver>;
}

/** @param tag of the operator's image; by default the one that the chart uses */
export const startTutorialCluster = async (
  name: string,
  tag?: string,
  options: RealNodeOptions = {},
): Promise<TutorialCluster> => {
  const [node, { kubectl, helm }] = await Promise.all([
    nodeAppImage({ name: 'node:26-slim', files: [], entrypoint: [] }),
    ensureBinaries(['kubectl', 'helm']),
  ]);
  const cluster = await startRealNode({ ...options, name, images: [node] });
  const [tree, bin] = [join(cluster.dir, 'image'), join(cluster.dir, 'bin')];
  const image = operatorImage(await readTree(await assembleTree(tree)), tag);
  await cluster.importImage((await packOciArchive(image, `${tree}.oci.tar`)).path);
  await bundlePlugin(join(bin, 'kubectl-homeostat'));
  const env = {
    PATH: [bin, ...[kubectl, helm, process.execPath].map(dirname), process.env['PATH']].join(':'),
    KUBECONFIG: cluster.kubeconfigPath,
    HOME: cluster.dir,
  };
  const shell = async (script: string, cwd = ROOT): Promise<string> => {
    const settings = { env, cwd, signal: AbortSignal.timeout(PATIENCE_MS) };
    const { code, stdout, stderr } = await runCommand('bash', ['-e', '-c', script], settings);
    if (code !== 0) throw new Error(`exit code ${code}:\n${script}\n${stdout}\n${stderr}`);
    return stdout;
  };
  const checkout = join(cluster.dir, 'checkout');
  await mkdir(checkout);
  for (const name of ['charts', 'examples']) await symlink(join(ROOT, name), join(checkout, name));
  return {
    cluster,
    shell,
    follow: (script) => shell(script, checkout),
    list: async (kind) => JSON.parse(await shell(`kubectl get ${kind} -n tutorial -o json`)).items,
    startSlack: async () => {
      const slack = await NoticeReceiver.start(cluster.hostIp);
      slack.write({ receivers: [{ name: 'team', slack: { url: slack.url } }] });
      await shell(`kubectl create namespace homeostat-system
        kubectl create secret generic homeostat-notices -n homeostat-system --from-file=${slack.path}`);
      return slack;
    },
  };
};

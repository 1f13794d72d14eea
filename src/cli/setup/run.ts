// SPDX-License-Identifier: Apache-2.0
import { existsSync } from 'node:fs';
import { access, constants, realpath, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { shellQuoted } from '../../base/domain/text/shell-quote.ts';
import { VERSION } from '../../base/version.ts';
import { apiUrl } from '../../ingestion/prometheus/settings.ts';
import { expectNamespace } from '../cluster.ts';
import { withClusterFlags } from '../cluster-flags.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { discover, discoverCollectors, trustedBy } from '../discovery/discover.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { choose, type Wishes } from './choices.ts';
import { REMEDY } from './senders.ts';
import { valuesText } from './values.ts';

interface Options {
  readonly image?: string;
  readonly mode?: string;
  readonly prometheus?: string | false;
  readonly trustPrometheus?: boolean;
  readonly readLogs?: boolean;
  readonly podOwners?: true;
  readonly nodePods?: boolean;
  readonly input?: boolean;
  readonly operator?: string;
  readonly file?: string;
}

const IMAGE =
  /^(?<repository>(?:[\w.-]+(?::\d+)?\/)?[a-z0-9][a-z0-9._/-]*)(?::(?<tag>\w[\w.-]*))?(?:@(?<digest>sha256:[0-9a-f]{64}))?$/;

const wrong = (message: string): Failure => new Failure(EXIT.usage, message);

const imageOf = (text: string): Readonly<Record<string, string>> => {
  const parts = IMAGE.exec(text.trim())?.groups;
  // Not quoted: it may have a password in it.
  if (!parts) throw wrong('--image must be such as registry.example/team/homeostat, or with :TAG');
  return Object.fromEntries(Object.entries(parts).filter(([, value]) => value !== undefined));
};

const onlyNamespace = (asked: Asked) => (!asked.allNamespaces && asked.namespace) || undefined;

const collectorsOf = ({ options }: Asked): readonly string[] => {
  const all = String(options['trustCollector'] ?? '')
    .split(',')
    .flatMap((each) => each.trim() || []);
  if (all.every((each) => /^[-a-z0-9]{1,63}\/[-a-z0-9.]{1,253}$/.test(each))) return all;
  throw wrong('--trust-collector must be a comma-separated list of NAMESPACE/SERVICEACCOUNT');
};

const wishesOf = (asked: Asked): Wishes => {
  const { prometheus, trustPrometheus, readLogs, podOwners, nodePods }: Options = asked.options;
  const url = typeof prometheus === 'string' ? apiUrl.safeParse(prometheus) : undefined;
  if (url?.error) throw wrong(`--prometheus ${url.error.issues[0]?.message}`);
  return {
    trusted: trustedBy(asked),
    collectors: collectorsOf(asked),
    prometheus: url ? url.data || false : prometheus,
    trustsPrometheus: trustPrometheus,
    readsLogs: readLogs,
    ownsPods: podOwners,
    listsNodePods: onlyNamespace(asked) ? nodePods : false,
  };
};

/** The checkout and the npm package have the chart. The plugin is one file, and goes with the chart of its release. */
const chartPath = async (): Promise<string> => {
  const script = await realpath(process.argv[1] ?? '').catch(() => '');
  const found = ['../..', '../../..', '../../../..']
    .map((up) => join(script, up, 'charts/homeostat'))
    .concat(join(process.cwd(), 'charts/homeostat'))
    .find((each) => existsSync(join(each, 'Chart.yaml')));
  if (found === undefined) return `homeostat-${VERSION}.tgz`;
  const short = relative(process.cwd(), found);
  return short.startsWith('..') ? found : short;
};

const pathText = (path: string): string => (/^[\w./-]+$/.test(path) ? path : shellQuoted(path));

const existsFailure = (file: string): Failure =>
  wrong(`${file} exists, and is not overwritten: remove it, or choose another with --file`);

const writeFailure = (file: string, { code, message }: NodeJS.ErrnoException): Failure => {
  if (code === 'EEXIST') return existsFailure(file);
  const why = code === 'ENOENT' ? `the folder ${dirname(file)} does not exist` : message;
  return wrong(`cannot write ${file}: ${why}. Choose another with --file`);
};

/** Before the questions, whose answers would be lost. @throws Failure */
const expectNewFile = async (file: string): Promise<void> => {
  if (file === '' || file === '-') throw wrong('--file must be the path of a new file');
  if (existsSync(file)) throw existsFailure(file);
  await access(dirname(file), constants.W_OK).catch((error) => {
    throw writeFailure(file, error);
  });
};

export const runSetup = async (asked: Asked): Promise<Answer> => {
  const options: Options = asked.options;
  const { file = 'homeostat-values.yaml', operator = DEFAULT_PLACE, mode = 'DryRun' } = options;
  if (!/^(DryRun|Approve)$/i.test(mode))
    throw wrong(`--mode must be DryRun or Approve, not ${mode}. For Auto, see \`report\` later`);
  if (!/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(operator))
    throw wrong(`--operator must be the name of a namespace, not ${operator}`);
  const image = options.image === undefined ? undefined : imageOf(options.image);
  const wishes = wishesOf(asked);
  await expectNewFile(file);
  const cluster = await asked.cluster();
  const namespace = onlyNamespace(asked);
  if (namespace) await expectNamespace(cluster);
  let isUnasked = false;
  const refuse = async () => {
    isUnasked = options.input !== false;
    return false;
  };
  const confirm = (options.input !== false && asked.confirm) || refuse;
  const likely = [...wishes.trusted, ...wishes.collectors.map((each) => each.replace(/\/.*/, ''))];
  const [found, { collectors, isPartial }] = await Promise.all([
    discover(cluster, wishes.trusted),
    discoverCollectors(cluster, likely),
  ]);
  const all = { ...found, collectors, isPartial: isPartial || found.isPartial };
  const choices = await choose(cluster, all, wishes, confirm);
  const remedy = choices.hasRemedy ? REMEDY : undefined;
  const offersFixes = /^Approve$/i.test(mode);
  const text = valuesText({ ...choices, image, namespace, offersFixes });
  await writeFile(file, text, { flag: 'wx' }).catch((error) => {
    throw writeFailure(file, error);
  });
  const chart = await chartPath();
  const notes = choices.notes.concat(
    existsSync(chart)
      ? []
      : `The chart is not here. Download ${chart} from the release, or name charts/homeostat of a checkout in its place.`,
    image ? [] : 'Without --image, the image `homeostat` must be on the nodes.',
    isUnasked
      ? 'There is no terminal, so questions that no flag answered were answered with no.'
      : [],
  );
  const command = withClusterFlags(
    `helm install homeostat ${pathText(chart)} -n ${operator} --create-namespace --wait -f ${pathText(file)}`,
    asked.clusterFlags,
  );
  return {
    data: { file, command, notes, remedy },
    print: (page) => {
      for (const note of notes) page.beside(2, ['-'], note);
      if (remedy) page.beside(2, ['-'], remedy.advice);
      for (const line of remedy?.lines ?? []) page.line('    ', line);
      page.line();
      const effect = offersFixes ? 'offers fixes for your approval' : 'changes no workload';
      page.beside(0, [], `Wrote ${file}. With it, Homeostat ${effect}. To install:`);
      page.line();
      page.command(2, [], command);
    },
  };
};

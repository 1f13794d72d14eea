// SPDX-License-Identifier: Apache-2.0
// gunicorn and Flask with the stock instrumentation, as an image.
import { realpath } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { linkedLibraries } from '../../../tools/image/node-runtime.ts';
import { readTree } from '../../../tools/image/tree.ts';
import { eachOnce } from '../cascade/images.ts';
import { installPython } from '../deadlocks/programs.ts';
import { packImage } from '../images/pack-image.ts';
import { POD } from './pod.ts';

const IMAGE = 'flask:1';
const UNUSED =
  /\.(py|a)$|\.opt-\d\.pyc$|(^|\/)(pip|setuptools|psycopg2|test\/|config-3|sitecustomize\.py)|_psycopg2/;

/** Has compiled modules in place of their sources: an image has no file times, so each start would compile them again. */
const modulesIn = async (folder: string, target: string) =>
  (await readTree(folder))
    .filter((each) => 'from' in each && !UNUSED.test(each.path))
    .map((each) => ({
      ...each,
      path: join(target, each.path.replace(/__pycache__\/(.*)\.cpython-\d+/, '$1')),
    }));

export const gunicornImage = async (): Promise<string> => {
  const venv = join(await installPython(), 'venv');
  const python = await realpath(join(venv, 'bin/python3'));
  const lib = join('lib', basename(python));
  const standard = await modulesIn(join(python, '../..', lib), join('usr', lib));
  const modules = [
    ...standard.filter(({ path }) => !path.includes('site-packages')),
    ...(await modulesIn(join(venv, lib, 'site-packages'), 'packages')),
  ];
  const native = modules.flatMap((each) =>
    'from' in each && /\/(_ssl|zlib|_ctypes|_message)\..*so$/.test(each.path) ? each.from : [],
  );
  // A Python with libraries of its own finds them relative to itself.
  const libraries = (await Promise.all([python, ...native].map(linkedLibraries)))
    .flat()
    .map((each) =>
      each.path.includes('/../') ? { ...each, path: join('usr/lib', basename(each.path)) } : each,
    );
  return packImage({
    name: IMAGE,
    user: '0:0',
    entrypoint: ['/usr/bin/python3', '/app/instrument', '/usr/bin/python3', '-m', 'gunicorn'],
    tree: eachOnce([
      { path: 'usr/bin/python3', from: python, mode: 0o755 },
      ...libraries,
      ...modules,
      { path: 'app/instrument', from: join(venv, 'bin/opentelemetry-instrument') },
      { path: 'app/pool.py', from: join(import.meta.dirname, 'pool.py') },
      { path: 'etc/passwd', content: 'root:x:0:0::/tmp:/bin/false\n' },
      { path: 'tmp', directory: true, mode: 0o1777 },
    ]),
  });
};

/** A server with the workers of {@link POD}, or with `upstream` a caller of that address. */
export const gunicorn = (upstream?: string) => ({
  image: IMAGE,
  args: [
    '--chdir=/app',
    `--bind=:${POD.port}`,
    `--threads=${upstream ? 400 : POD.workers}`,
    'pool:app',
  ],
  env: {
    PYTHONPATH: '/packages',
    OTEL_EXPORTER_OTLP_PROTOCOL: 'http/protobuf',
    ...(upstream && { UPSTREAM: `http://${upstream}:${POD.port}` }),
  },
});

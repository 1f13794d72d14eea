// SPDX-License-Identifier: Apache-2.0
import { EXIT } from '../exit.ts';
import type { Subcommand } from '../subcommand.ts';

/** Judges manifests without a cluster. */
export const verify: Subcommand = {
  name: 'verify',
  args: '<path...>',
  summary: 'Judge policies and invariants in files, without a cluster',
  examples: [
    ['Is this folder in order?', 'verify deploy/'],
    ['What of the output of kustomize? (`-` is standard input)', 'verify - < built.yaml'],
    ['In a pipeline: 1 when something is wrong', 'verify deploy/ -o json'],
  ],
  more: `It finds what the API server would refuse, tests of invariants that fail, policies that stand in each other's way, and
rules that can never have an effect. Objects of other kinds are passed over; Deployments and StatefulSets tell who targets them.`,
  run: async ({ args }) => {
    const [{ readManifests }, { verifyObjects }] = await Promise.all([
      import('../verify/documents.ts'),
      import('../verify/verify.ts'),
    ]);
    const { files, objects, faults: unreadable } = await readManifests(args);
    const faults = [...unreadable, ...verifyObjects(objects)].toSorted(
      (a, b) => (a.file < b.file ? -1 : a.file > b.file ? 1 : 0) || a.line - b.line,
    );
    return {
      data: { files, objects: objects.length, faults },
      code: faults.length > 0 ? EXIT.finding : EXIT.fine,
      print: (page) => {
        for (const { file, line, object, message } of faults) {
          page.line({ strong: `${file}:${line}` }, object === '' ? '' : `  ${object}`);
          page.beside(4, [], message);
        }
        const many = (count: number, what: string): string =>
          `${count} ${what}${count === 1 ? '' : 's'}`;
        page.line(
          `${many(objects.length, 'object')} in ${many(files, 'file')}: ${faults.length === 0 ? 'nothing is wrong' : many(faults.length, 'fault')}`,
        );
      },
    };
  },
};

// SPDX-License-Identifier: Apache-2.0
import type { CaseFile } from '../../../../../src/control/investigator/case-file/case-file.ts';

const web = { kind: 'Deployment', name: 'web' };

export const TINY_CASE: CaseFile = {
  namespace: 'shop',
  incident: { name: 'web-1', uid: 'uid-1' },
  workload: web,
  workloads: [web],
  madeAtMs: Date.UTC(2027, 0, 1),
  basis: 'case-1',
  items: [
    { number: 1, kind: 'Symptom', object: 'Deployment/web', text: 'Its pods crash.' },
    { number: 2, kind: 'Change', object: 'Deployment/web', text: 'image: web:1 → web:2' },
  ],
  menu: [
    { id: 'undo:deployment/web', text: 'Undo the last deploy.' },
    { id: 'person', text: 'A person must act.' },
    { id: 'nothing', text: 'Nothing is needed.' },
  ],
};

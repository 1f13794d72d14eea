// SPDX-License-Identifier: Apache-2.0

import { useState } from 'preact/hooks';
import type { IncidentDetail } from '../../../model/incident.ts';
import type { ObjectId } from '../../../model/parts.ts';
import { fetchView } from '../../state/api.ts';
import { queryOf } from '../../state/route.ts';
import { Icon } from '../../ui/icon.tsx';

const download = (fileName: string, text: string, type: string): void => {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text], { type }));
  link.download = fileName;
  link.click();
  URL.revokeObjectURL(link.href);
};

const CaseFileButton = ({ namespace, name }: ObjectId) => {
  const [{ isBusy, problem }, setState] = useState({ isBusy: false, problem: '' });
  const save = async (): Promise<void> => {
    setState({ isBusy: true, problem: '' });
    const { value, failure } = await fetchView('case-file', queryOf({ namespace, name }));
    const text = value?.text.value;
    if (text !== undefined) download(`${name}-case-file.txt`, text, 'text/plain');
    setState({ isBusy: false, problem: (failure ?? value?.text.missing)?.message ?? '' });
  };
  return (
    <>
      <button type="button" disabled={isBusy} onClick={() => void save()}>
        <Icon name="download" />
        Export case file
      </button>{' '}
      {problem && <span role="alert">{problem} </span>}
    </>
  );
};

interface Props {
  readonly id: ObjectId;
  readonly postMortem: IncidentDetail['postMortem'];
  readonly hasCaseFile: boolean | undefined;
}

export const Exports = ({ id, postMortem: { fileName, markdown }, hasCaseFile }: Props) => (
  <>
    {hasCaseFile && <CaseFileButton {...id} />}
    <button type="button" onClick={() => download(fileName, markdown, 'text/markdown')}>
      <Icon name="download" />
      Export post-mortem
    </button>
  </>
);

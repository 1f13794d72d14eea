// SPDX-License-Identifier: Apache-2.0

import type { ApprovalDetail, ChangedField } from '../../../model/approvals.ts';
import { counted } from '../../format.ts';
import { Disclosure } from '../../ui/disclosure.tsx';
import { type Column, Table } from '../../ui/table.tsx';

const OPEN_ROWS = 8;

const Value = ({ text, Mark }: { text: string | null | undefined; Mark: 'del' | 'ins' }) => {
  if (text === undefined) return <span class="muted">not shown</span>;
  return text === null ? <span class="muted">not set</span> : <Mark>{text || '""'}</Mark>;
};

/** A registry that stays the same would push the tag out of sight. */
const withoutRegistry = (field: ChangedField): ChangedField => {
  const { path, now, after } = field;
  if (!path.endsWith('.image') || !now || !after) return field;
  const [one = '', other] = [now, after].map((each) => each.slice(0, each.lastIndexOf('/') + 1));
  return one === other
    ? { ...field, now: now.slice(one.length), after: after.slice(one.length) }
    : field;
};

type Row = ChangedField & { readonly isFirst: boolean };

/** Of the columns with the values that are replaced, and those that are written. */
type Titles = readonly [string, string];

const FIELD: Column<Row> = {
  title: 'Field',
  cell: ({ object, path, isFirst, explainsError }) => (
    <>
      <strong class={isFirst ? undefined : 'visually-hidden'}>{object}</strong>
      <p class="muted small">{path}</p>
      {explainsError && <p class="small strong">The error points here</p>}
    </>
  ),
};

const hasValue = (field: ChangedField): boolean => 'now' in field || 'after' in field;

const columnsOf = (
  rows: readonly ChangedField[],
  [before, after]: Titles,
): readonly Column<Row>[] =>
  rows.some(hasValue)
    ? [
        FIELD,
        { title: before, cell: (row) => <Value text={row.now} Mark="del" /> },
        { title: after, cell: (row) => <Value text={row.after} Mark="ins" /> },
      ]
    : [FIELD, { title: after, cell: () => 'its earlier value' }];

interface TableProps {
  label: string;
  rows: readonly ChangedField[];
  titles: Titles;
}

const FieldTable = ({ label, rows, titles }: TableProps) => (
  <Table
    label={label}
    columns={columnsOf(rows, titles)}
    rows={rows.map((each, index) => ({
      ...withoutRegistry(each),
      isFirst: each.object !== rows[index - 1]?.object,
    }))}
    isGrid
  />
);

/** Before and after. What is folded still names its objects, because they are written too. */
export const Fields = (props: { fields: readonly ChangedField[]; titles?: Titles }) => {
  const { fields, titles = ['Now', 'After approval'] } = props;
  const main = fields.filter(({ isMinor }) => !isMinor);
  // A deletion is shown to everyone, and must not fold away the fields whose values are not.
  const telling = main.some((each) => hasValue(each) && each.path !== 'the whole object')
    ? main.filter((each) => each.explainsError || hasValue(each))
    : main;
  const open = (telling.length > 0 ? telling : fields).slice(0, OPEN_ROWS);
  const rest = fields.filter((each) => !open.includes(each));
  const what = rest.every(({ isMinor }) => isMinor)
    ? counted(rest.length, 'checksum or label', 'checksums and labels')
    : counted(rest.length, 'more field');
  return (
    <div class="fields">
      <FieldTable label="Changed fields" rows={open} titles={titles} />
      {rest.length > 0 && (
        <Disclosure
          summary={`${what} in ${[...new Set(rest.map(({ object }) => object))].join(', ')}`}
        >
          {() => <FieldTable label="Other changed fields" rows={rest} titles={titles} />}
        </Disclosure>
      )}
    </div>
  );
};

const Line = ({ text }: { text: string }) => {
  if (text.startsWith('+')) return <ins>{text}</ins>;
  return text.startsWith('-') ? <del>{text}</del> : <span>{text}</span>;
};

/** Closed at first, because a value may be a password and the screen may be shared. */
export const Difference = ({ objects }: { objects: NonNullable<ApprovalDetail['difference']> }) => (
  <Disclosure summary="Show the values in full">
    {() => (
      <div class="stack tight">
        <p class="muted">
          {objects.missing?.message ?? 'Lines with - are removed, and lines with + are restored.'}
        </p>
        {objects.value?.map(({ kind, name, lines }) => (
          <div key={`${kind}/${name}`}>
            <h3>
              {kind} {name}
            </h3>
            {lines === null ? (
              <p class="muted">You may not read this object.</p>
            ) : (
              <pre class="difference">
                {lines.map((text, index) => (
                  <Line key={index} text={text} />
                ))}
              </pre>
            )}
          </div>
        ))}
      </div>
    )}
  </Disclosure>
);

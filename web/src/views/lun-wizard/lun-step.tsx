import { useState } from 'react';
import { Link } from 'wouter';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { Empty } from '../../parts/feedback';
import { SearchBox } from '../../parts/filter';
import { TextField } from '../../parts/field';
import { matches } from '../../parts/search';
import { Marks, Named } from '../../parts/state';
import { lunName, worstOf, wwidEnd } from '../san/model';
import { lunPage } from '../san/queries';
import { RescanLink } from '../san/rescan-link';
import { tellContent } from '../san/sentences';
import { t as sanText } from '../san/texts';
import type { San } from '../san/types';
import { candidates, confirmation, hasData, type Candidate, type Draft } from './model';
import { t } from './texts';

/** Longer lists get a filter, so that Next stays in sight. */
const SHOWN = 8;
const MARKS = 6;

interface Props {
  san: San;
  draft: Draft;
  change: (changes: Partial<Draft>) => void;
}

const columnsOf = ({ draft, change }: Props): Column<Candidate>[] => [
  {
    title: 'LUN',
    width: 34,
    cell: ({ lun, refusal }) => (
      <label className="lun-choice">
        <input
          type="radio"
          name="wwid"
          disabled={!!refusal}
          checked={lun.wwid === draft.wwid}
          onChange={() => change({ wwid: lun.wwid, erase: undefined, discard: false })}
        />
        <Named name={lunName(lun)} what={<code>{lun.wwid}</code>} />
      </label>
    ),
  },
  { title: word('size'), width: 14, cell: ({ lun }) => size(lun.size) },
  {
    title: word('nodes'),
    width: 20,
    cell: ({ cells }) => (
      <Marks of={cells.length > MARKS ? [worstOf(cells)] : cells.map(({ state }) => state)}>
        {word('partOf', { part: cells.filter(({ state }) => state === 'ok').length, whole: cells.length })}
      </Marks>
    ),
  },
  {
    title: t('onIt'),
    cell: ({ lun, refusal, warning }) => (
      <>
        {tellContent(lun)}
        <small>{refusal ?? (warning && <Link href={lunPage(lun.wwid)}>{warning}</Link>)}</small>
      </>
    ),
  },
];

export function LunStep(props: Props) {
  const { san, draft, change } = props;
  const [text, setText] = useState('');
  const all = candidates(san);
  const chosen = all.find(({ lun, refusal }) => lun.wwid === draft.wwid && !refusal)?.lun;
  const found = all.filter(({ lun }) => matches(text, lun.wwid, lun.name, ...(lun.storages ?? [])));
  const shown = found.filter(({ lun }, index) => index < SHOWN || lun === chosen);
  return (
    <>
      <RescanLink lead={t('lunHelp')} />
      {all.length > SHOWN && (
        <SearchBox
          aria-label={sanText('filter')}
          placeholder={sanText('filterHint')}
          value={text}
          onChange={(event) => setText(event.target.value)}
        />
      )}
      <DataTable
        label={sanText('table')}
        rows={shown}
        columns={columnsOf(props)}
        rowKey={({ lun }) => lun.wwid}
        rowClass={({ lun, refusal }) => (refusal ? 'is-away' : lun === chosen ? 'is-chosen' : undefined)}
        empty={
          <Empty
            title={sanText(text ? 'noMatch' : 'none')}
            action={<Link href="/san/ports">{sanText('ports')}</Link>}
          />
        }
      />
      {found.length > shown.length && (
        <p className="dim">{word('more', { n: found.length - shown.length })}</p>
      )}
      {chosen && hasData(chosen) && (
        <TextField
          name="wipe-signature"
          label={t('confirm', { digits: wwidEnd(chosen) })}
          help={t('confirmHelp', { content: tellContent(chosen) })}
          value={draft.erase?.typed ?? ''}
          onChange={(typed) => change({ erase: confirmation(chosen, typed) })}
        />
      )}
    </>
  );
}

import type { Schema } from '../../api/types';
import { size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { DataTable } from '../../parts/data-table';
import { Issues } from '../../parts/issues';
import { Section } from '../../parts/section';
import { Named, StateText } from '../../parts/state';
import { causes, t } from './texts';

export type Drain = Schema<'Drain'>;
type Move = Schema<'DrainMove'>;

const nameOf = ({ volid = '' }: { volid?: string }) => volid.replace(/.*[:/]/, '');

function Losses({ move }: { move: Move }) {
  const kinds = ['loses_snapshots', 'loses_nodes', 'loses_failover', 'loses_backups'] as const;
  const losses = kinds.filter((loss) => move[loss]);
  if (losses.length === 0) return <span className="dim">{t('nothing')}</span>;
  return losses.map((loss) => (
    <StateText key={loss} state="warning">
      {t(loss)}
    </StateText>
  ));
}

export const tellMoves = ({ moves = [] }: Drain) =>
  t('total', { n: moves.length, size: size(moves.reduce((sum, move) => sum + (move.size ?? 0), 0)) });

export function Plan({ title, plan }: { title: string; plan: Drain }) {
  const { blocked = [], moves = [], old = [] } = plan;
  return (
    <Section title={title}>
      <Issues
        issues={blocked.map((one, index) => {
          const isUnderWay = plan.state === 'draining' && one.code === 'moving';
          return {
            key: String(index),
            state: isUnderWay ? 'running' : 'failed',
            title: `${nameOf(one) || (one.guest ?? one.node)}: ${causes(causes.has(one.code) ? one.code : 'other')}`,
            detail:
              !isUnderWay &&
              !['snapshots', 'moved', 'content'].includes(one.code) &&
              `${reasonText(one.reason)}; ${reasonText(one.remedy)}`,
          };
        })}
      />
      {(moves.length > 0 || blocked.length === 0) && <p className="dim">{tellMoves(plan)}</p>}
      {moves.length > 0 && (
        <DataTable
          label={title}
          rows={moves}
          rowKey={({ node, volid }) => `${node} ${volid}`}
          columns={[
            { title: word('volume'), width: 34, cell: (move) => <Named name={nameOf(move)} /> },
            {
              title: word('size'),
              width: 12,
              isNumber: true,
              cell: (move) => move.size !== undefined && size(move.size),
            },
            { title: t('movesTo'), cell: ({ target }) => target },
            { title: word('node'), wideOnly: true, cell: ({ node }) => node },
            { title: t('loses'), width: 26, cell: (move) => <Losses move={move} /> },
          ]}
        />
      )}
      {old.length > 0 && <p>{t('old', { names: old.map(nameOf).join(', ') })}</p>}
    </Section>
  );
}

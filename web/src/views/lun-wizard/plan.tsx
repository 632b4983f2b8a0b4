import { list, size } from '../../i18n/format';
import { StateText } from '../../parts/state';
import { labels } from '../add/texts';
import { arrayName, lunName } from '../san/model';
import { tellContent } from '../san/sentences';
import type { Lun } from '../san/types';
import { contentLabel } from '../storages/model';
import { hasData, storageId, type Draft } from './model';
import { t } from './texts';

interface Props {
  draft: Draft;
  lun?: Lun;
  locking?: string;
  /** How many steps are answered. */
  answered: number;
}

export function Plan({ draft, lun, locking, answered }: Props) {
  const erases = lun && hasData(lun);
  return (
    <section className="panel" aria-label={t('plan')}>
      <h2>{t('plan')}</h2>
      {draft.via && (
        <StateText state="ok" why={t('targetAdded')}>
          {t('target')} {draft.via}
        </StateText>
      )}
      <StateText
        state={erases ? 'warning' : lun ? 'ok' : 'pending'}
        why={erases ? `${tellContent(lun)}. ${t('erases')}` : lun && `${size(lun.size)}, ${arrayName(lun)}`}
      >
        LUN{' '}
        {lun && (
          <>
            {lunName(lun)}
            <small>{lun.wwid}</small>
          </>
        )}
      </StateText>
      <StateText
        state={answered > 1 ? 'ok' : 'pending'}
        why={locking && t(locking === 'none' ? 'noLocking' : 'locking', { locking })}
      >
        {t('group')} {draft.vgname}
      </StateText>
      <StateText
        state={answered > 2 ? 'ok' : 'pending'}
        why={list(draft.content.map(contentLabel)) + (draft.thin ? `. ${labels('thin')}` : '')}
      >
        {t('storage')} {storageId(draft)}
      </StateText>
      <p className="dim">{t('nothingYet')}</p>
    </section>
  );
}

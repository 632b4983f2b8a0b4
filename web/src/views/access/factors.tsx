import { path, request, useApi, useObstacle, useUser } from '../../api';
import { send } from '../../api/client';
import type { Answer, Schema } from '../../api/types';
import { dateTime } from '../../i18n/format';
import { word } from '../../i18n/words';
import { openDialog } from '../../parts/dialog-host';
import {
  editAction,
  Enabled,
  enabledField,
  type Field,
  formAction,
  ItemList,
  removeAction,
  showSecret,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { Enrol } from './enrol';
import { useOwnLogin } from './lockout';
import { useOwnPassword } from './queries';
import { t } from './texts';

type Factor = Schema<'SecondFactor'> & { userid: string };

const kindOf = ({ type }: Factor) => (type === 'totp' || type === 'recovery' ? t(type) : type);
const nameOf = (factor: Factor) => factor.description || kindOf(factor);

function actionsOf(factor: Factor, password: Field[], isNeeded: boolean, obstacle?: string) {
  const route = path`/access/tfa/${factor.userid}/${factor.id}`;
  const edit = editAction(obstacle, nameOf(factor), {
    fields: [{ name: 'description', label: t('device') }, enabledField('enable'), ...password],
    current: factor,
    check: ({ enable }) => (isNeeded && enable === '0' ? t('ownAccount') : undefined),
    run: (params) => request('PUT', route, params),
  });
  const remove = removeAction(isNeeded ? t('ownAccount') : obstacle, nameOf(factor), {
    intro: t('removeFactor', { userid: factor.userid }),
    fields: password,
    // In the address, the password would end up in the log of a proxy.
    run: (params) => send(route, {}, { method: 'DELETE', body: new URLSearchParams(params) }),
  });
  return factor.type === 'recovery' ? [remove] : [edit, remove];
}

export function Factors({ isOwn }: { isOwn?: boolean }) {
  const self = useUser();
  const { data, error } = useApi<Answer<'/access/tfa'>>('/access/tfa');
  const obstacle = useObstacle()({});
  const password = useOwnPassword('password');
  const own = useOwnLogin();
  const factors = data
    ?.filter(({ userid }) => !isOwn || userid === self)
    .flatMap(({ userid, entries }) => entries.map((entry) => ({ ...entry, userid })));
  const keysObstacle = !factors?.length
    ? t('appFirst')
    : factors.some(({ type }) => type === 'recovery')
      ? t('hasKeys')
      : obstacle;
  const buttons = [
    formAction(keysObstacle, {
      title: t('addKeys'),
      intro: t('keysHelp'),
      fields: password,
      async run(params) {
        const { recovery } = await request<{ recovery: string[] }>('POST', path`/access/tfa/${self}`, {
          type: 'recovery',
          ...params,
        });
        showSecret(t('recovery'), t('keysOnce'), recovery.join('\n'));
      },
    }),
    { label: t('addApp'), obstacle, run: () => openDialog((onClose) => <Enrol onClose={onClose} />) },
  ];
  return (
    <ItemList<Factor>
      title={t('factors')}
      help={t(isOwn ? 'ownFactorsHelp' : 'factorsHelp')}
      query={{ data: factors, error }}
      rowKey={({ userid, created, id }) => `${userid} ${created} ${id}`}
      rowName={nameOf}
      columns={[
        {
          title: t('factor'),
          cell: (factor) => <Named name={nameOf(factor)} what={factor.description && kindOf(factor)} />,
        },
        ...(isOwn ? [] : [{ title: t('user'), cell: ({ userid }: Factor) => userid }]),
        { title: word('state'), cell: ({ enable }) => <Enabled is={!!enable} /> },
        { title: t('added'), wideOnly: true, cell: ({ created }) => <time>{dateTime(created)}</time> },
      ]}
      buttons={isOwn ? buttons : []}
      isMinor
      actions={(factor) => actionsOf(factor, password, own.needs(factor), obstacle)}
    />
  );
}

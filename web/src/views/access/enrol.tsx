import { useState } from 'react';
import { renderSVG } from 'uqr';
import { path, request, useCluster, useUser } from '../../api';
import { FormDialog } from '../../parts/manage';
import { CopyButton } from '../../parts/same-as';
import { useOwnPassword } from './queries';
import { t } from './texts';

const BASE32 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

/** 160 bits, as RFC 4226 recommends. */
const newKey = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(32)), (byte) => BASE32[byte % 32]).join('');

export function Enrol({ onClose }: { onClose: () => void }) {
  const user = useUser();
  const [key] = useState(newKey);
  const issuer = `storaged ${useCluster().name ?? location.hostname}`;
  const totp = path`otpauth://totp/${issuer}:${user}?secret=${key}&issuer=${issuer}`;
  return (
    <FormDialog
      title={t('addApp')}
      onClose={onClose}
      intro={
        <>
          <p>{t('scan')}</p>
          <img
            width={180}
            height={180}
            alt={t('qrCode')}
            src={path`data:image/svg+xml,${renderSVG(totp, { border: 4 })}`}
          />
          <div className="secret">
            <code>{key}</code>
            <CopyButton text={key} />
          </div>
        </>
      }
      fields={[
        { name: 'value', label: t('code'), isHalf: true, kind: 'number', isRequired: true },
        { name: 'description', label: t('device'), isHalf: true, isRequired: true },
        ...useOwnPassword('password'),
      ]}
      run={(params) =>
        request('POST', path`/access/tfa/${user}`, {
          ...params,
          value: params.value?.replace(/\s/g, ''),
          type: 'totp',
          totp,
        })
      }
    />
  );
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest in one boot sector that makes a qcow2 image grow at little cost: it writes number N, 128 times, to the first
 * sector of cluster N (of 128 KiB). After each write it reads the numbers N - 1 and N / 2 back, so it notices itself if
 * QEMU returns zeroes. On the serial line: E for an error of the disk, X for wrong data, and a dot after the last
 * number. The values at the end are patched in.
 *
 * It drives its first virtio disk itself, by the legacy interface. The BIOS would spin while it waits, which takes the
 * node's only processor from the request.
 */
        .code16
        .intel_syntax noprefix
        .global _start
        /* Not in the page of the code, which QEMU would translate again after each change. */
        .set    header, 0x8100 /* over descriptors that we don't use, if the queue is large */
        .set    status, header + 16
        .set    counter, header + 20
        .set    left, header + 24
        .set    data, 0x8200
        .set    rings, 0xc000 /* after 256 to 1024 descriptors, of which we use three: header, data, status */
        .set    offered, rings + 2
        .set    used, rings + 0x1002
        .set    NEXT, 1
        .set    FILLED, 2 /* by the device */

_start:
        xor     ax, ax
        mov     ds, ax
        mov     es, ax
        mov     ss, ax
        mov     sp, 0x7000
        cld
        mov     di, 0x8000
        mov     cx, di
        rep     stosb
        mov     ebx, 0x80000000
slot:
        add     bh, 8
        call    config
        cmp     eax, 0x10011af4
        jne     slot
        mov     bl, 0x10
        call    config
        dec     ax
        mov     bp, ax /* its ports */
        lea     dx, [bp + 18]
        mov     al, 0 /* reset */
        out     dx, al
        lea     dx, [bp + 4]
        mov     eax, 1 << 9 /* we could flush, so it may cache */
        out     dx, eax
        lea     dx, [bp + 12]
        in      ax, dx
        imul    si, ax, -16
        add     si, rings /* the descriptors */
        lea     dx, [bp + 8]
        mov     ax, si
        shr     ax, 12
        out     dx, eax
        lea     dx, [bp + 18]
        mov     al, 7 /* the driver is ready */
        out     dx, al
        mov     word ptr [si], header
        mov     byte ptr [si + 8], 16
        mov     dword ptr [si + 12], 1 << 16 | NEXT
        mov     word ptr [si + 16], data
        mov     word ptr [si + 24], 512
        mov     byte ptr [si + 30], 2
        mov     word ptr [si + 32], status
        mov     byte ptr [si + 40], 1
        mov     byte ptr [si + 44], FILLED
        mov     ax, offset interrupt /* IRQ 10 or 11 */
        mov     dword ptr [4 * 0x72], eax
        mov     dword ptr [4 * 0x73], eax
        mov     al, 0xf3
        out     0xa1, al
        sti
tick:
        mov     al, byte ptr [0x46c] /* the BIOS counts the ticks */
rest:
        hlt
        mov     ah, byte ptr [0x46c]
        sub     ah, al
        cmp     ah, byte ptr [ticks]
        jb      rest
        mov     ax, word ptr [burst]
        mov     word ptr [left], ax
next:
        mov     eax, dword ptr [counter]
        mov     bx, 1 << 8 | NEXT
        movzx   ecx, byte ptr [clusters]
        jcxz    number
        add     dword ptr [counter], ecx
        shl     ecx, 17
        mov     dword ptr [si + 16], 1 << 20
        mov     dword ptr [si + 24], ecx
        call    transfer
        jmp     written
number:
        inc     eax
        mov     dword ptr [counter], eax
        mov     di, data
        mov     cl, 128
        rep     stosd
        call    transfer
        dec     eax
        call    check
        shr     eax, 1
        call    check
written:
        mov     eax, dword ptr [counter]
        cmp     eax, dword ptr [last]
        jae     done
        dec     word ptr [left]
        jnz     next
        jmp     tick
done:
        mov     bl, '.'
        call    say
idle:
        hlt
        jmp     idle
check:
        mov     bx, FILLED | NEXT
        call    transfer
        mov     bl, 'X'
        cmp     eax, dword ptr [data]
        jne     say
        ret
transfer: /* at cluster eax; bh: whether to write; bl: the flags of the data */
        mov     byte ptr [header], bh
        mov     dword ptr [header + 9], eax
        mov     byte ptr [si + 28], bl
        inc     word ptr [offered]
        push    ax
        xor     ax, ax
        lea     dx, [bp + 16]
        cli
        out     dx, ax
waiting:
        sti
        hlt
        cli
        mov     ax, word ptr [used]
        cmp     ax, word ptr [offered]
        jne     waiting
        sti
        pop     ax
        mov     bl, 'E'
        cmp     byte ptr [status], 0
        jne     say
        ret
say:
        xchg    al, bl
        mov     dx, 0x3f8
        out     dx, al
        xchg    al, bl
        ret
config: /* reads PCI's register ebx */
        mov     eax, ebx
        mov     dx, 0xcf8
        out     dx, eax
        mov     dl, 0xfc
        in      eax, dx
        ret
interrupt:
        pusha
        lea     dx, [bp + 19]
        in      al, dx
        mov     al, 0x20
        out     0xa0, al
        out     0x20, al
        popa
        iret
        .org    502
last: /* number */
        .long   8000
burst: /* writes after each rest */
        .word   1
clusters: /* not 0: each write fills that many, and nothing is read */
        .byte   0
ticks: /* of a rest; 18 are a second */
        .byte   1
        .word   0xaa55

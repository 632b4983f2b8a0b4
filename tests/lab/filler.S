/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest in one boot sector that makes a qcow2 image grow at little cost: it writes number N, 128 times, to the first
 * sector of cluster N (of 128 KiB). After each write it reads the numbers N - 1 and N / 2 back, so it notices itself if
 * QEMU returns zeroes. On the serial line: E for an error of the disk, X for wrong data, and a dot after the last
 * number. Patched in: the last number (offset 502), and how many it writes in each tick of the clock (506; 18 a second).
 * A zero at 508 leaves the reading out.
 */
        .code16
        .intel_syntax noprefix
        .global _start
        /* Not in the page of the code, which QEMU would translate again after each change. */
        .set    packet, 0x9000
        .set    count, packet + 2
        .set    block, packet + 8
        .set    counter, packet + 16
        .set    left, packet + 20
_start:
        xor     ax, ax
        mov     ds, ax
        mov     es, ax
        mov     ss, ax
        mov     sp, 0x7000
        cld
        mov     di, packet
        mov     cx, 12
        rep     stosw
        mov     byte ptr [packet], 16
        mov     word ptr [packet + 4], 0x8000
        sti
tick:
        hlt
        mov     ax, word ptr [burst]
        mov     word ptr [left], ax
next:
        inc     dword ptr [counter]
        mov     eax, dword ptr [counter]
        mov     di, 0x8000
        mov     cx, 128
        rep     stosd
        mov     bh, 0x43
        call    transfer
        cmp     byte ptr [checks], 0
        je      checked
        dec     eax
        call    check
        shr     eax, 1
        call    check
checked:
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
        mov     bh, 0x42
        call    transfer
        mov     bl, 'X'
        cmp     eax, dword ptr [0x8000]
        jne     say
        ret
transfer: /* the sector of number eax, with the BIOS function in bh */
        pushad
        shl     eax, 8
        mov     dword ptr [block], eax
        mov     word ptr [count], 1
        mov     ah, bh
        mov     al, 0
        mov     dl, 0x80
        mov     si, packet
        int     0x13
        popad
        mov     bl, 'E'
        jc      say
        ret
say:
        xchg    al, bl
        mov     dx, 0x3f8
        out     dx, al
        xchg    al, bl
        ret
        .org    502
last:
        .long   8000
burst:
        .word   1
checks:
        .byte   1
        .org    510
        .word   0xaa55

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * witness.c as a guest in one boot sector. It continues the number in block 1 of its disk, 18 times a second, and sends
 * the lowest byte of the last one that was acknowledged to its serial line: first that of the number it has found.
 */
        .code16
        .intel_syntax noprefix
        .global _start
_start:
        xor     ax, ax
        mov     ds, ax
        mov     ss, ax
        mov     sp, 0x7c00
        sti
        mov     ah, 0x42
        call    transfer
        jc      _start
report:
        mov     al, byte ptr [0x8000]
        mov     dx, 0x3f8
        out     dx, al
        mov     cx, word ptr [ticks]
idle:
        hlt
        loop    idle
        inc     dword ptr [0x8000]
        mov     ax, 0x4300
        call    transfer
        jnc     report
        dec     dword ptr [0x8000]
        jmp     report
transfer:
        mov     word ptr [sectors], 1
        mov     dl, 0x80
        mov     si, offset packet
        int     0x13
        ret
packet:
        .byte   16, 0
sectors:
        .word   1
        .word   0x8000, 0
        .quad   1
        .org    508
ticks:  /* of the timer between two writes; a test may raise it in its copy */
        .word   1
        .word   0xaa55

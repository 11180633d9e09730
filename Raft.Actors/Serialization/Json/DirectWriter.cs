using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Raft.Actors.Serialization.Json;

/// <summary>The output of a <see cref="DirectCodec"/>.</summary>
/// <param name="initial">The buffer to use until it is full.</param>
/// <param name="root">The whole value.</param>
internal ref struct DirectWriter(Span<byte> initial, object root)
{
    private const int MaxNumberBytes = 32;

    private Span<byte> _buffer = initial;
    private byte[]? _rented;
    private int _length;

    // Most rows have at most one part with an identity, and need no set.
    private object? _firstPart;
    private HashSet<object>? _otherParts;

    public bool IsDeclined { get; private set; }

    public void Decline() => IsDeclined = true;

    /// <summary>Declines a value that holds an object twice, because it would be read back as two.</summary>
    public void RequireUnshared(object part)
    {
        // No type with a direct codec contains itself.
        if (part == root)
        {
            return;
        }

        if (_firstPart is null)
        {
            _firstPart = part;
            return;
        }

        _otherParts ??= new(ReferenceEqualityComparer.Instance);
        IsDeclined |= part == _firstPart || !_otherParts.Add(part);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Append(scoped ReadOnlySpan<byte> text)
    {
        text.CopyTo(GetSpan(text.Length));
        Advance(text.Length);
    }

    public void AppendNumber<T>(T number)
        where T : IUtf8SpanFormattable
    {
        IsDeclined |= !number.TryFormat(GetSpan(MaxNumberBytes), out var length, format: [], NumberFormatInfo.InvariantInfo);
        Advance(length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> GetSpan(int length)
    {
        if (_buffer.Length - _length < length)
        {
            Grow(length);
        }

        return _buffer.Slice(_length, length);
    }

    public void Advance(int count) => _length += count;

    /// <summary>Returns the JSON, or null if the value was declined. The writer must not be used afterwards.</summary>
    public readonly byte[]? Finish()
    {
        var json = IsDeclined ? null : _buffer[.._length].ToArray();
        ReturnBuffer();
        return json;
    }

    /// <summary>Returns whether the JSON is as expected, without copying it. The writer must not be used afterwards.</summary>
    public readonly bool FinishAndCompare(ReadOnlySpan<byte> expected)
    {
        var isEqual = !IsDeclined && expected.SequenceEqual(_buffer[.._length]);
        ReturnBuffer();
        return isEqual;
    }

    private void Grow(int needed)
    {
        var larger = ArrayPool<byte>.Shared.Rent(int.CreateSaturating((2L * _length) + needed));
        _buffer[.._length].CopyTo(larger);
        ReturnBuffer();
        _rented = larger;
        _buffer = larger;
    }

    private readonly void ReturnBuffer()
    {
        if (_rented is not null)
        {
            ArrayPool<byte>.Shared.Return(_rented);
        }
    }
}

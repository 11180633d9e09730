namespace Raft.Actors.Serialization.Json;

/// <summary>
/// A shortcut of a <see cref="JsonContract"/>, for the simplest types (<see cref="DirectTypes"/>). It writes the contract's own
/// bytes. It declines every value and every JSON to which one of the contract's rules applies, so those rules and their errors
/// exist only once. Thread-safe.
/// </summary>
internal abstract class DirectCodec
{
    /// <summary>Returns a value's JSON; null if it is declined.</summary>
    public abstract byte[]? TryWrite(object value);

    /// <summary>Returns the value of JSON that has exactly the type's properties, in their order; otherwise null.</summary>
    public abstract object? TryRead(ReadOnlySpan<byte> json);

    /// <summary>Reads what this codec has written; null if a constructor rejects or changes one of its values.</summary>
    public object? TryReadBack(byte[] json)
    {
        try
        {
            return TryRead(json) is { } copy && IsWrittenAs(copy, json) ? copy : null;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // The contract meets the same error, and reports it with its member.
            return null;
        }
    }

    protected abstract bool IsWrittenAs(object value, ReadOnlySpan<byte> json);
}

/// <inheritdoc/>
internal abstract class DirectCodec<T> : DirectCodec
{
    private const int StackBytes = 1024;

    public abstract T Read(ref DirectReader reader);

    public abstract void Write(ref DirectWriter writer, T value);

    public sealed override byte[]? TryWrite(object value)
    {
        if (value is not T typed)
        {
            return null;
        }

        var writer = new DirectWriter(stackalloc byte[StackBytes], root: value);
        Write(ref writer, typed);
        return writer.Finish();
    }

    public sealed override object? TryRead(ReadOnlySpan<byte> json)
    {
        var reader = new DirectReader(json);
        var value = Read(ref reader);
        return reader.IsComplete ? value : null;
    }

    protected sealed override bool IsWrittenAs(object value, ReadOnlySpan<byte> json)
    {
        var writer = new DirectWriter(stackalloc byte[StackBytes], root: value);
        Write(ref writer, (T)value);
        return writer.FinishAndCompare(json);
    }
}

internal sealed class DirectNullable<T>(DirectCodec<T> inner) : DirectCodec<T?>
    where T : struct
{
    public override T? Read(ref DirectReader reader) => reader.TrySkip("null"u8) ? null : inner.Read(ref reader);

    public override void Write(ref DirectWriter writer, T? value)
    {
        if (value is { } present)
        {
            inner.Write(ref writer, present);
        }
        else
        {
            writer.Append("null"u8);
        }
    }
}

/// <summary>Adds null to the codec of a class, which by itself declines it.</summary>
internal sealed class DirectOptional<T>(DirectCodec<T> inner) : DirectCodec<T?>
    where T : class
{
    public override T? Read(ref DirectReader reader) => reader.TrySkip("null"u8) ? null : inner.Read(ref reader);

    public override void Write(ref DirectWriter writer, T? value)
    {
        if (value is not null)
        {
            inner.Write(ref writer, value);
        }
        else
        {
            writer.Append("null"u8);
        }
    }
}

using System.Runtime.InteropServices;

namespace Raft.Actors.Serialization.Json;

/// <summary>Converts an array or a <see cref="List{T}"/>.</summary>
internal sealed class DirectSequence<TSequence, T>(DirectCodec<T> item) : DirectCodec<TSequence>
    where TSequence : class
{
    private readonly bool _isArray = typeof(TSequence).IsArray;

    public override TSequence Read(ref DirectReader reader)
    {
        var items = new List<T>();
        if (!reader.TrySkip("[]"u8))
        {
            reader.Expect("["u8);
            do
            {
                items.Add(item.Read(ref reader));
            }
            while (reader.TrySkip(","u8));

            reader.Expect("]"u8);
        }

        return (TSequence)(_isArray ? items.ToArray() : (object)items);
    }

    public override void Write(ref DirectWriter writer, TSequence value)
    {
        if (value?.GetType() != typeof(TSequence))
        {
            writer.Decline();
            return;
        }

        ReadOnlySpan<T> items = _isArray ? value as T[] : CollectionsMarshal.AsSpan(value as List<T>);
        if (!_isArray || !items.IsEmpty)
        {
            writer.RequireUnshared(value);
        }

        writer.Append("["u8);
        for (var i = 0; i < items.Length && !writer.IsDeclined; i++)
        {
            if (i > 0)
            {
                writer.Append(","u8);
            }

            item.Write(ref writer, items[i]);
        }

        writer.Append("]"u8);
    }
}

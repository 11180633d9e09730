using System.Runtime.CompilerServices;

namespace Raft.Actors.Serialization.Json;

/// <summary>The input of a <see cref="DirectCodec"/>: JSON without white space. Once it is declined, it looks empty.</summary>
internal ref struct DirectReader(ReadOnlySpan<byte> json)
{
    public bool IsDeclined { get; private set; }

    public ReadOnlySpan<byte> Rest { get; private set; } = json;

    public readonly bool IsComplete => !IsDeclined && Rest.IsEmpty;

    public void Decline()
    {
        IsDeclined = true;
        Rest = [];
    }

    public void Skip(int count) => Rest = Rest[count..];

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TrySkip(scoped ReadOnlySpan<byte> text)
    {
        if (!Rest.StartsWith(text))
        {
            return false;
        }

        Skip(text.Length);
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Expect(scoped ReadOnlySpan<byte> text)
    {
        if (!TrySkip(text))
        {
            Decline();
        }
    }
}

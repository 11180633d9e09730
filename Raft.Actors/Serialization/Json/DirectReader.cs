using System.Buffers;
using System.Runtime.CompilerServices;

namespace Raft.Actors.Serialization.Json;

/// <summary>The input of a <see cref="DirectCodec"/>: JSON without white space. Once it is declined, it looks empty.</summary>
internal ref struct DirectReader(ReadOnlySpan<byte> json)
{
    private static readonly SearchValues<byte> QuotesAndBrackets = SearchValues.Create("\"[]{}"u8);

    public bool IsDeclined { get; private set; }

    public ReadOnlySpan<byte> Rest { get; private set; } = json;

    public readonly bool IsComplete => !IsDeclined && Rest.IsEmpty;

    /// <summary>Returns whether a label's name cannot follow a string, so that its first quote cannot end one.</summary>
    public static bool IsUnambiguous(ReadOnlySpan<byte> label) => !":,]} "u8.Contains(label[2]);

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

    /// <summary>Skips the properties of a valid object up to the value of one, and declines if that does not follow.</summary>
    /// <param name="label">The JSON before the value, such as <c>,"Name":</c>. It must be <see cref="IsUnambiguous"/>.</param>
    public void SkipTo(scoped ReadOnlySpan<byte> label)
    {
        while (!TrySkip(label[1..]) && !IsDeclined)
        {
            // After a brace, the label could be that of a nested object's property.
            var found = Rest.IndexOf(label);
            if (found < 0 || !Rest[..found].Contains((byte)'{'))
            {
                SkipUntil(found);
            }
            else
            {
                SkipString();
                Expect(":"u8);
                SkipValue();
            }

            Expect(","u8);
        }
    }

    /// <summary>Ends a property. A codec may have read only the start of a number, such as the 1 of 1e3.</summary>
    public void ExpectDelimiter()
    {
        if (!TrySkip(","u8) && Rest is not [(byte)'}'])
        {
            Decline();
        }
    }

    private void SkipValue()
    {
        switch (Rest.IsEmpty ? ' ' : (char)Rest[0])
        {
            case '"':
                SkipString();
                break;
            case '[' or '{':
                SkipNested();
                break;
            case '-' or (>= '0' and <= '9') or 't' or 'f' or 'n':
                SkipUntil(Rest.IndexOf((byte)','));
                break;
            default:
                Decline();
                break;
        }
    }

    private void SkipString()
    {
        Expect("\""u8);
        SkipUntil(Rest.IndexOfAny((byte)'"', (byte)'\\'));
        while (Rest is [(byte)'\\', _, ..])
        {
            Skip(2);
            SkipUntil(Rest.IndexOfAny((byte)'"', (byte)'\\'));
        }

        Expect("\""u8);
    }

    private void SkipNested()
    {
        Skip(1);
        for (var depth = 1; depth > 0 && !IsDeclined;)
        {
            SkipUntil(Rest.IndexOfAny(QuotesAndBrackets));
            if (Rest is [not (byte)'"' and var bracket, ..])
            {
                depth += (char)bracket is '[' or '{' ? 1 : -1;
                Skip(1);
            }
            else
            {
                SkipString();
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void SkipUntil(int found)
    {
        if (found < 0)
        {
            Decline();
        }
        else
        {
            Skip(found);
        }
    }
}

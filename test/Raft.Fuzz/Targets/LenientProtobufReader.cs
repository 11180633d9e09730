using Google.Protobuf;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Parses one message with the semantics of Google's Protobuf reader, which Akka.NET uses: duplicates of a message field are
/// merged, and for other fields the last value wins. Akka.NET cannot parse any frame that this reader rejects.
/// </summary>
internal sealed class LenientProtobufReader
{
    private readonly Dictionary<int, List<byte[]>> _bytes = [];
    private readonly Dictionary<int, ulong> _numbers = [];

    /// <summary>Parses a message.</summary>
    /// <exception cref="InvalidProtocolBufferException">Google's reader rejects the message.</exception>
    public LenientProtobufReader(byte[] message)
    {
        using var input = new CodedInputStream(message);
        while (input.ReadTag() is > 0 and var tag)
        {
            var field = WireFormat.GetTagFieldNumber(tag);
            switch (WireFormat.GetTagWireType(tag))
            {
                case WireFormat.WireType.LengthDelimited:
                    if (!_bytes.TryGetValue(field, out var all))
                    {
                        _bytes.Add(field, all = []);
                    }

                    all.Add(input.ReadBytes().ToByteArray());
                    break;
                case WireFormat.WireType.Varint:
                    _numbers[field] = input.ReadUInt64();
                    break;
                case WireFormat.WireType.Fixed64:
                    _numbers[field] = input.ReadFixed64();
                    break;
                default:
                    input.SkipLastField();
                    break;
            }
        }
    }

    /// <summary>Returns whether a length-delimited field is present.</summary>
    public bool Has(int field) => _bytes.ContainsKey(field);

    /// <summary>Returns a message field, with all its occurrences merged.</summary>
    public byte[] Merged(int field) => _bytes.TryGetValue(field, out var all) ? [.. all.SelectMany(static bytes => bytes)] : [];

    /// <summary>Returns the last value of a bytes or string field.</summary>
    public byte[] Last(int field) => _bytes.TryGetValue(field, out var all) ? all[^1] : [];

    /// <summary>Returns all values of a repeated field.</summary>
    public IReadOnlyList<byte[]> All(int field) => _bytes.TryGetValue(field, out var all) ? all : [];

    /// <summary>Returns the last value of a numeric field.</summary>
    public ulong Number(int field) => _numbers.GetValueOrDefault(field);
}

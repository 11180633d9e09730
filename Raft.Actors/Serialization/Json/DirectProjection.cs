using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Creates a smaller record from some properties of an object's JSON, which must be valid. It decodes no others, and stops after
/// the last one. It declines if one is missing or unusual, so the rules for those exist only in the contract.
/// </summary>
internal delegate T DirectProjection<T>(ref DirectReader reader);

/// <summary>Compiles a <see cref="DirectProjection{T}"/>.</summary>
internal static class DirectProjection
{
    /// <summary>Returns null if the object, or one of the properties, is left to System.Text.Json.</summary>
    /// <param name="info">The contract of the whole object.</param>
    /// <param name="constructor">The constructor of the smaller record.</param>
    /// <param name="sources">The object's member for each parameter.</param>
    public static DirectProjection<T>? Compile<T>(JsonTypeInfo info, ConstructorInfo constructor, MemberInfo[] sources)
    {
        if (DirectTypes.FindProperties(info, sources) is not { } properties
            || !properties.TrueForAll(static property => DirectReader.IsUnambiguous(property.Label)))
        {
            return null;
        }

        var reader = Expression.Parameter(typeof(DirectReader).MakeByRefType());
        var values = Array.ConvertAll(constructor.GetParameters(), static one => Expression.Variable(one.ParameterType));
        List<Expression> steps = [Expression.Call(reader, nameof(DirectReader.Expect), null, SpanOf([(byte)'{']))];
        foreach (var property in properties)
        {
            var value = values[Array.FindIndex(sources, property.Info.HasSameMetadataDefinitionAs)];
            var codec = Expression.Constant(property.Codec);
            var read = codec.Type.GetMethod(nameof(DirectCodec<>.Read))!;
            steps.Add(Expression.Call(reader, nameof(DirectReader.SkipTo), null, SpanOf(property.Label)));
            steps.Add(Expression.Assign(value, Expression.Call(codec, read, reader)));
            steps.Add(Expression.Call(reader, nameof(DirectReader.ExpectDelimiter), null));
        }

        // Once the JSON is declined, the values are zeros, which the application's constructor must not see.
        var isDeclined = Expression.Property(reader, nameof(DirectReader.IsDeclined));
        steps.Add(Expression.Condition(isDeclined, Expression.Default(typeof(T)), Expression.New(constructor, values)));
        return Expression.Lambda<DirectProjection<T>>(Expression.Block(values, steps), reader).Compile();
    }

    private static UnaryExpression SpanOf(byte[] text) =>
        Expression.Convert(Expression.Constant(text), typeof(ReadOnlySpan<byte>));
}

namespace Raft;

/// <summary>
/// Has the effect of <see cref="NotStoredAttribute"/> on a member of a type that you cannot change, such as a package's base
/// class. It applies to all types that derive from that one.
/// </summary>
/// <remarks>
/// Put the attribute in the assembly that declares your commands or your state, because only loaded assemblies are searched.
/// </remarks>
/// <param name="type">The type that declares the member. <c>typeof(Entity&lt;&gt;)</c> stands for all type arguments.</param>
/// <param name="name">The name of the field, or of its property. It is case-sensitive.</param>
/// <example>
/// <code>
/// [assembly: NotStoredMember(typeof(ValueObject), "_cachedHashCode")]
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Assembly, AllowMultiple = true)]
public sealed class NotStoredMemberAttribute(Type type, string name) : Attribute
{
    /// <summary>The type that declares the member.</summary>
    public Type Type { get; } = type;

    /// <summary>The name of the field, or of its property.</summary>
    public string Name { get; } = name;
}
